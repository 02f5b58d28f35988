/** The commands that measure the marketplace, with fixed results. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cleanup } from '@holdfast/example-common';
import { afterEach, expect, test, vi } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import type { Market } from '../src/cli/market.ts';
import { cli } from '../src/cli/program.ts';
import { steps } from '../src/steps/index.ts';
import { MARKET } from './report-fixture.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

const market: Market = {
  async run({ seconds, onProgress }) {
    const { cells } = MARKET.result;
    for (const [done, now] of cells.entries()) onProgress({ done, of: cells.length, now });
    onProgress({ done: cells.length, of: cells.length, now: undefined });
    return { ...MARKET.result, seconds };
  },
  table: ({ cells }, width) => `table of ${cells.length} in ${width}`,
  legend: () => ['what it is'],
  claims: () => MARKET.claims,
  expectations: () => MARKET.expectations,
  findings: () => [],
};

async function run(...args: string[]) {
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    vi.spyOn(process[name], 'write').mockImplementation((text) => {
      said[name] += text;
      return true;
    });
  const cleanup = new Cleanup();
  const code = await cli(args, { steps, market }, cleanup);
  await cleanup.run();
  return { code, ...said };
}

test('market prints the table and the outcome of each expectation', async () => {
  const { code, stdout, stderr } = await run('market', '--seconds', '0.5');
  expect(code).toBe(0);
  expect(stdout).toMatch(
    /^table of 2 in 113\nwhat it is\n\n✓ Retries fall to 0 .*\n✗ Holdfast is ahead\.\n {2}Why: as <img .*\n$/,
  );
  expect(stderr).toMatch(/^1\/2 WATCH .*, 5\+5\n2\/2 Holdfast, item, 5\+5\n$/);
});

test("market states the chapter's comparison before the verdicts", async () => {
  const cells = ['WATCH/MULTI/EXEC', "chapter's lock, market", "chapter's lock, item"].flatMap((label, i) =>
    MARKET.result.cells.slice(0, 1).map((cell) => ({ ...cell, label, bought: i * 1_000 })),
  );
  vi.spyOn(market, 'run').mockResolvedValue({ ...MARKET.result, cells });
  expect((await run('market')).stdout).toContain(`five buyers for 5 s:
With WATCH and no lock: 0 trades and 12 retries.
With one lock for the whole market: 1,000 trades and 12 retries. A buyer waited 1.25 ms on average.
With a lock for each item: 2,000 trades and 12 retries. A buyer waited 1.25 ms on average.

✓ Retries`);
});

test('market --json prints one document, with the requested duration', async () => {
  const { stdout } = await run('market', '--json', '--seconds', '0.5');
  expect(JSON.parse(stdout)).toMatchObject({
    seconds: 0.5,
    cells: [{}, { label: 'Holdfast, item' }],
    expectations: [{ holds: true }, { holds: false }],
  });
});

test("market --json keeps the network's rows out of cells and failures", async () => {
  const { cells } = MARKET.result;
  const network = {
    cells: cells.map((cell) => ({ ...cell, roundTripMs: 2 })),
    failures: [{ label: 'WATCH', load: { listers: 5, buyers: 5 }, roundTripMs: 2, reason: 'a worker died' }],
  };
  vi.spyOn(market, 'run').mockResolvedValue({
    ...MARKET.result,
    ...network,
    cells: [...cells, ...network.cells],
  });
  const { code, stdout } = await run('market', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ cells, failures: [], network });
  expect(code).toBe(1);
});

test('run --market puts the diagrams and the charts on one page', async () => {
  const folder = temporaryFolder();
  const file = join(folder, 'lab.html');
  const { stdout } = await run('run', '0', '--market', '--json', '--html', file);
  const html = readFileSync(file, 'utf8');
  expect(JSON.parse(stdout)).toMatchObject({ steps: [{ id: '0' }], market: { cells: [{}, {}] } });
  expect(html).toContain('class="sequence"');
  expect(html).toContain('class="chart"');
});

test('--html replaces an earlier page, but no other file', async () => {
  const folder = temporaryFolder();
  const [page, source] = [join(folder, 'lab.html'), join(folder, 'lock.js')];
  writeFileSync(source, 'lock();');
  for (const args of [['market'], ['play', '0'], ['run', '0']]) {
    await expect(run(...args, '--html', source)).rejects.toThrow('is not a report');
    expect((await run(...args, '--html', page)).code).toBe(0);
  }
  expect(readFileSync(source, 'utf8')).toBe('lock();');
});

test.each([['market'], ['run', '0', '--market']])(
  '%s reports a failed cell beside the others',
  async (...args) => {
    const failures = [{ label: 'WATCH', load: { listers: 5, buyers: 1 }, reason: 'a worker died' }];
    vi.spyOn(market, 'run').mockResolvedValue({ ...MARKET.result, failures });
    const folder = temporaryFolder();
    const { code, stdout } = await run(...args, '--html', join(folder, 'lab.html'));
    const html = readFileSync(join(folder, 'lab.html'), 'utf8');
    expect(code).toBe(1);
    expect(stdout).toContain('table of 2');
    for (const text of [stdout, html]) expect(text).toContain('WATCH at 5+1 failed: a worker died');
  },
);

test('market says who won in the terminal, in JSON and on the page', async () => {
  vi.spyOn(market, 'findings').mockReturnValue(MARKET.findings);
  const folder = temporaryFolder();
  const { stdout } = await run('market', '--html', join(folder, 'lab.html'));
  const html = readFileSync(join(folder, 'lab.html'), 'utf8');
  for (const text of [stdout, html]) expect(text).toMatch(/One of them wins .*Why: it is faster/s);
  expect(JSON.parse((await run('market', '--json')).stdout).findings).toEqual(MARKET.findings);
});

test.each([
  { args: ['market'], roundTripMs: 2 },
  { args: ['market', '--round-trip', '0'], roundTripMs: 0 },
  { args: ['run', '0', '--market', '--round-trip', '0.5'], roundTripMs: 0.5 },
])('$args measures with a round trip of $roundTripMs ms', async ({ args, roundTripMs }) => {
  const measure = vi.spyOn(market, 'run');
  await run(...args);
  expect(measure).toHaveBeenCalledWith(expect.objectContaining({ roundTripMs }));
});

test.each(['', '-1', '101', '2ms'])('market rejects the round trip "%s"', async (text) => {
  const { code, stderr } = await run('market', '--round-trip', text);
  expect(code).toBe(2);
  expect(stderr).toContain('Expected a number of milliseconds from 0 to 100.');
});
