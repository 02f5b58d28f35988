/** Wall clocks for the workers: of every three, one is an hour ahead, and one an hour behind. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeClockShift } from '@holdfast/testkit';

const HOUR_MS = 3_600_000;

interface SkewedClocks extends Disposable {
  /** Why all clocks are right: the library that changes them could not be compiled. */
  readonly unavailable: string | undefined;
  readonly env: (worker: number) => Record<string, string>;
}

export async function skewedClocks(): Promise<SkewedClocks> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-clocks-'));
  const envs: Record<string, string>[] = [];
  let unavailable: string | undefined;
  for (const ms of [HOUR_MS, -HOUR_MS]) {
    const clock = await makeClockShift(mkdtempSync(join(folder, 'clock-')));
    if ('unavailable' in clock) unavailable = clock.unavailable;
    else {
      clock.shift(ms);
      envs.push({ LD_PRELOAD: clock.library, ...clock.env });
    }
  }
  return {
    unavailable,
    env: (worker) => envs[worker % 3] ?? {},
    [Symbol.dispose]: () => rmSync(folder, { recursive: true }),
  };
}
