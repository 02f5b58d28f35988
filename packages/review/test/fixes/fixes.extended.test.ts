/** Applies the printed fixes to faulty code, reviews the result, and runs it on a real server. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, test } from 'vitest';
import { eventually, startServer, temporaryFolder } from '../../../testkit/src/index.ts';
import { bugsOf, fixesOf } from '../../src/report/bugs.ts';
import { summary } from '../../src/report/summary.ts';
import { FAULTS } from '../../src/rules/fault.ts';
import { scriptsIn } from '../../src/rules/fixes.ts';
import { scanFiles } from '../project.ts';
import {
  ASYNC_PYTHON,
  applied,
  JAVASCRIPT,
  type Kind,
  type Language,
  LIMITS,
  type Mistake,
  PYTHON,
} from './examples.ts';

const python = ['python3', '/usr/bin/python3'].find(
  (one) => spawnSync(one, ['-c', 'import redis.asyncio']).status === 0,
);
if (python === undefined)
  test.skip('NOT RUN: the fixes for Python: redis-py is not installed (apt-get install python3-redis)', () => {});

/** Starts callers, and resolves once each of them works or has given up. */
async function callers(file: string, port: number, count: number) {
  const [program = '', driver] = file.endsWith('.py')
    ? [python, 'callers.py']
    : [process.execPath, 'callers.mjs'];
  const child = spawn(program, [join(import.meta.dirname, driver), file, `${port}`, `${count}`], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const lines: string[] = [];
  for await (const line of createInterface(child.stdout)) if (lines.push(line) === count) break;
  expect(lines).toHaveLength(count);
  return {
    working: lines.filter((line) => line === 'in').length,
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
    async finish() {
      child.stdin.end();
      expect(await exited).toEqual([0, null]);
    },
  };
}

async function run(source: string, name: string, limit: number): Promise<void> {
  const folder = temporaryFolder();
  const [file, brief] = [join(folder, name), join(folder, `brief-${name}`)];
  writeFileSync(file, source);
  // Only the holders that are killed get a short expiry, so that a slow machine cannot end another's.
  writeFileSync(brief, source.replaceAll('30000', '500'));
  const server = await startServer();
  const admitted = async (): Promise<number> => {
    const ten = await callers(file, server.port, 10);
    await ten.finish();
    return ten.working;
  };
  try {
    expect(await admitted()).toBe(limit);
    // These are admitted only if the first have released.
    const doomed = await callers(brief, server.port, limit);
    await doomed.kill();
    expect(doomed.working).toBe(limit);
    await eventually(async () => (await admitted()) === limit, { what: 'the places of the dead holders' });
  } finally {
    await server.shutdown();
  }
}

/** Many mistakes are fixed to the same text, which has to run only once. */
const runs = new Map<string, Promise<void>>();

async function fixAndRun(language: Language, kind: Kind, mistakes: readonly Mistake[]): Promise<void> {
  const faulty = Object.assign({}, language.sound[kind], ...mistakes.map(([, , parts]) => parts));
  const { findings } = await scanFiles({ [language.file]: language.source(faulty, kind, []) });
  // In a pair, one fault may hide the other, or both may amount to a third.
  if (mistakes.length === 1) expect(findings.map(({ fault }) => fault)).toContain(mistakes[0]?.[1]);
  expect(findings).not.toEqual([]);
  const fixes = [...new Set(bugsOf(findings).flatMap(fixesOf))];
  if (kind === 'semaphore') expect(fixes).toHaveLength(1);
  if (!language.source(faulty, kind, []).includes('30'))
    for (const fix of fixes.filter((one) => one.includes('30'))) expect(fix).toContain('is a guess');

  const fixed = fixes.reduce((parts, fix) => applied(parts, fix, language), faulty);
  const source = language.source(fixed, kind, scriptsIn(fixes));
  expect(summary(await scanFiles({ [language.file]: source }))[0], source).toContain('No bugs found');
  await runs.getOrInsertComputed(source, () => run(source, language.file, LIMITS[kind]));
}

function pairsOf(mistakes: readonly Mistake[]): [string, Mistake[]][] {
  return mistakes.flatMap((one, at) =>
    mistakes
      .slice(at + 1)
      .filter((other) => !Object.keys(other[2]).some((part) => part in one[2]))
      .map((other): [string, Mistake[]] => [`${one[0]} with ${other[0]}`, [one, other]]),
  );
}

const LANGUAGES = {
  JavaScript: JAVASCRIPT,
  ...(python && { Python: PYTHON, 'Python with asyncio': ASYNC_PYTHON }),
};

describe.for(Object.entries(LANGUAGES))('%s', ([, language]) => {
  // It differs from the blocking client only by its `await`.
  const tags = language === ASYNC_PYTHON ? ['nightly'] : [];
  describe.for(['lock', 'semaphore'] as const)('a %s', (kind) => {
    test.for(language.mistakes[kind])('with %s (%s) works once it is fixed', { tags }, (mistake) =>
      fixAndRun(language, kind, [mistake]),
    );
    test.for(pairsOf(language.mistakes[kind]))(
      'with %s works once both are fixed',
      { tags: ['nightly'] },
      ([, pair]) => fixAndRun(language, kind, pair),
    );
  });
});

test.for([JAVASCRIPT, ASYNC_PYTHON])('$file has every fault', ({ mistakes }) => {
  expect(new Set([...mistakes.lock, ...mistakes.semaphore].map(([, fault]) => fault))).toEqual(
    new Set(FAULTS),
  );
});
