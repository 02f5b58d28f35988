/** Step 9's scripts in which the clock of a server jumps, and how they are skipped where it cannot. */
import { symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { canShiftClock, temporaryFolder } from '../../testkit/src/index.ts';
import { onPath } from '../../testkit/src/server-binary.ts';
import { scenarioText } from '../src/cli/scenario-text.ts';
import { notRunOf } from '../src/report/format.ts';
import { type ScenarioReport, scriptReport } from '../src/report/report.ts';
import { failOver } from '../src/steps/9-fail-over.ts';

vi.setConfig({ testTimeout: 120_000 });
afterEach(() => vi.unstubAllEnvs());

const HAND_WRITTEN = 'a hand-written quorum of three, one clock jumps forward';
const HOLDFAST = 'Holdfast over three servers, one clock jumps forward';
const JUMP = "the clock of node 2 jumps forward by 120 s, more than A's lease of 100 s";

function play(name: string): Promise<ScenarioReport> {
  const script = failOver.scripts?.find((one) => one.name === name);
  if (script === undefined) throw new Error(`there is no script ${name}`);
  return scriptReport(script);
}

describe.runIf(canShiftClock())('when the clock of one server of a bare majority jumps forward', () => {
  test('the hand-written quorum has two holders', async () => {
    const { shown, skipped } = await play(HAND_WRITTEN);
    expect(skipped).toBeUndefined();
    expect(shown?.why).toBe('A and B each have a majority');
    const lines = shown?.lines ?? [];
    const jump = lines.findIndex(({ what }) => what === JUMP);
    expect(lines[jump - 1]?.keys).toEqual({ 'lock on node 1': 'a1', 'lock on node 2': 'a1' });
    expect(lines[jump]?.keys).toEqual({ 'lock on node 1': 'a1' });
    expect(lines.at(-1)).toMatchObject({
      keys: { 'lock on node 1': 'a1', 'lock on node 2': 'b1', 'lock on node 3': 'b1' },
      inside: ['A', 'B'],
    });
  });

  test('Holdfast has two holders, and the resource refuses the first once the second has written', async () => {
    const { shown, skipped } = await play(HOLDFAST);
    expect(skipped).toBeUndefined();
    expect(shown?.why).toBe('A and B each have a majority');
    const [, first, jump, second, ...writes] = shown?.lines ?? [];
    expect(first?.keys).toEqual({ 'lock on node 1': 'A', 'lock on node 2': 'A' });
    expect(jump?.what).toBe(JUMP);
    expect(jump?.keys).toEqual({ 'lock on node 1': 'A' });
    expect(second?.keys).toEqual({ 'lock on node 1': 'A', 'lock on node 2': 'B', 'lock on node 3': 'B' });
    const tokenOf = (reply = '') => Number(/\d+$/.exec(reply)?.[0]);
    expect(tokenOf(second?.reply)).toBeGreaterThan(tokenOf(first?.reply));
    expect(writes).toMatchObject([
      { who: 'A', reply: 'accepted', inside: ['A', 'B'] },
      { who: 'B', reply: 'accepted', inside: ['A', 'B'] },
      { who: 'A', reply: 'refused', keys: { resource: '"from B"' } },
    ]);
  });
});

describe.runIf(canShiftClock()).for([HAND_WRITTEN, HOLDFAST])('%s: is skipped with a reason', (name) => {
  /** Puts a `cc` on the PATH that calls the real compiler with these further arguments. */
  function compileWith(args: string): void {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'cc'), `#!/bin/sh\nexec '${onPath('cc')}' ${args} "$@"\n`, { mode: 0o755 });
    vi.stubEnv('PATH', folder + delimiter + process.env.PATH);
  }

  async function expectSkipped(reason: RegExp): Promise<void> {
    vi.stubEnv('COLUMNS', '80');
    const report = await play(name);
    expect(report).toMatchObject({ asExpected: true, scripted: true, orders: 0, bad: 0 });
    expect(report.shown).toBeUndefined();
    expect(report.skipped).toMatch(reason);
    expect(notRunOf([report])).toBe('; 1 script not run on this machine');
    const text = stripVTControlCharacters(scenarioText(report));
    expect(text.replace(/\s+/g, ' ')).toMatch(new RegExp(`Not run: .*${reason.source}`));
    for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
  }

  test('without a C compiler', async () => {
    const folder = temporaryFolder();
    for (const program of ['redis-server', 'valkey-server', 'setpriv']) {
      const found = onPath(program);
      if (found !== undefined) symlinkSync(found, join(folder, program));
    }
    vi.stubEnv('PATH', folder);
    await expectSkipped(/no C compiler \(cc\) on PATH/);
  });

  test('if the compiler lacks the headers', async () => {
    compileWith('-nostdinc');
    await expectSkipped(/fcntl\.h/);
  });

  test('if the library compiles, but has no effect', async () => {
    compileWith('-Dgettimeofday=unused1 -Dtime=unused2 -Dclock_gettime=unused3');
    await expectSkipped(/the preloaded library has no effect/);
  });
});
