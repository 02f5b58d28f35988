/** `inspect()`, the CLI and the dashboard give the same answer on the leases of a process that was killed. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { startDoomed } from './support/doomed.ts';
import { PATIENTLY, scenes } from './support/scene.ts';

const CLI = fileURLToPath(new URL('../../../cli/bin/holdfast.js', import.meta.url));

describe.skipIf(!hasBrowser('the leases of a killed process'))('in a browser', () => {
  const start = scenes();

  test('each lease is marked by its terms, and the tools say where it may be detached', async () => {
    const scene = await start();
    const app = scene.process('living');
    await app.lock('living', { maxHoldMs: 3_600_000 }).acquire();
    await using doomed = startDoomed(
      `new Redis('${scene.url}')`,
      `const often = { ttlMs: 600_000, renewEveryMs: 200 };
      (await holdfast.lock('detached', often).acquire()).detach({ ttlMs: 28_800_000 });
      globalThis.leases = [
        await holdfast.lock('off', { ttlMs: 600_000, renew: false }).acquire(),
        await holdfast.semaphore('permits', { ...often, limit: 3, maxHoldMs: 3_600_000 }).acquire(),
        await holdfast.lock('report', { ...often, maxHoldMs: 3_600_000 }).acquire(),
      ];`,
    );
    const stateOf = async (name: string) => (await app.inspect(name)).renewal?.state;
    await expect.poll(() => stateOf('report'), PATIENTLY).toBe('on time');
    await doomed.kill();
    await expect
      .poll(() => Promise.all(['living', 'detached', 'off', 'report'].map(stateOf)), PATIENTLY)
      .toEqual(['on time', 'reserved', 'unknown', 'missed']);

    const tab = await scene.open();
    await expect
      .poll(() => tab.locator('.of-silent').textContent(), PATIENTLY)
      .toBe('2missed renewalunknown for 2');
    const cli = async (...args: string[]) =>
      (await promisify(execFile)(process.execPath, [CLI, ...args, '--prefix', 'lock', '--url', scene.url]))
        .stdout;
    const list = await cli('ls');
    for (const [name, inList, inTable, explained] of [
      ['report', /^missed renewal/, /NO RENEWAL for/, /dead, paused.*detach\(\)/],
      ['permits', /^missed renewal/, /NO RENEWAL for/, /dead, paused.*detach\(\)/],
      ['detached', /^detached or reserved$/, /, detached or reserved/, /detach\(\), minHoldMs or renew\(\)/],
      ['off', /^$/, /\(doomed\) {2}/, /does not show whether its process is alive/],
    ] as const) {
      expect(await tab.locator(`[data-name=${name}] .warning`).textContent()).toMatch(inList);
      expect(list.split('\n').find((row) => row.startsWith(name))).toMatch(inTable);
      expect(await cli('show', name)).toMatch(explained);
      await tab.locator(`[data-name=${name}]`).click();
      await tab.locator('.holder', { hasText: explained }).waitFor();
    }
  });
});
