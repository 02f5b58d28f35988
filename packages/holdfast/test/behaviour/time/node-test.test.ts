/** Users' tests with the mock timers of node:test, which also replace the exports of `node:timers`. */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { temporaryFolder } from '../../../../testkit/src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';

const server = sharedServer();
const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { timeout: 50_000 });
const PROGRAM = join(import.meta.dirname, '../programs/mock-timers-calls.mjs');

describe.concurrent.each(['before', 'after', 'during'])(
  'with timers that are mocked %s the import',
  (when) => {
    test.for(['in memory', 'on a server'])('no call hangs %s', async (where, { expect }) => {
      const { stdout } = await node(PROGRAM, when, ...(where === 'in memory' ? [] : [String(server.port)]));
      expect(stdout).toMatch(/a timer beside busy callers\n$/);
    });
  },
);

test("the testing guide's test lets a lease expire", async () => {
  const page = await readFile(new URL('../../../../../docs/guides/testing.md', import.meta.url), 'utf8');
  const [, code = ''] = /^```js\n(\/\/ expiry\.test\.js\n.*?)^```$/ms.exec(page) ?? [];
  const library = new URL('../../../bundle/index.js', import.meta.url);
  const folder = temporaryFolder();
  const file = join(folder, 'expiry.test.mjs');
  await writeFile(file, code.replace("'holdfast'", JSON.stringify(library)));
  const { stdout } = await node('--test-reporter=tap', file);
  expect(stdout).toContain('ok 1 - a lease expires');
});
