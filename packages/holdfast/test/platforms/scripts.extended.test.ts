/** Repeats the tests of single scripts, which reach the rare branches, in Lua 5.4, on Redis 6 and on the newest servers. */

import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, test } from 'vitest';
import { newestServers, olderServers, type RedisProcess } from '../../../testkit/src/index.ts';
import { type ScriptEngine, setScriptEngine } from '../behaviour/support/scripts.ts';
import { nightlyUnless } from '../suites/tiers.ts';
import { lua54On } from './support/lua-54.ts';

const folder = fileURLToPath(new URL('../', import.meta.url));
const files = readdirSync(folder, { recursive: true })
  .map((file) => `${folder}${file}`)
  .filter((file) => file.endsWith('.test.ts') && /= scriptServer\(/.test(readFileSync(file, 'utf8')))
  .filter((file) => file !== fileURLToPath(import.meta.url));

const [older, newest] = [await olderServers(), await newestServers()];
for (const { what, why } of [...older.missing, ...newest.missing])
  test.skip(`NOT RUN: ${what}: ${why}`, () => {});

const ENGINES: [string, ScriptEngine][] = [
  ['Lua 5.4', { evaluatorOn: lua54On }],
  [
    'Lua 5.4 with scores as numbers',
    { evaluatorOn: (server: RedisProcess) => lua54On(server, { numericScores: true }) },
  ],
  ...[...older.servers, ...newest.servers].map((binary): [string, ScriptEngine] => [
    binary.label,
    { binary },
  ]),
];
const ON_EVERY_CHANGE = [
  'Lua 5.4 with scores as numbers',
  older.servers[0]?.label,
  ...newest.servers.map(({ label }) => label),
];

for (const [i, [title, engine]] of ENGINES.entries())
  describe.each(files.map((file) => [file.slice(folder.length), file]))(
    `${title}: %s`,
    nightlyUnless(ON_EVERY_CHANGE.includes(title)),
    async (_, file) => {
      setScriptEngine(engine);
      // The query makes it a new module, which registers its tests again.
      await import(/* @vite-ignore */ `${file}?engine=${i}`);
    },
  );
