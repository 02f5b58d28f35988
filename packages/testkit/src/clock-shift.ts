import { execFile } from 'node:child_process';
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { onPath } from './server-binary.ts';

const run = promisify(execFile);
const SOURCE = fileURLToPath(new URL('../native/clock-shift.c', import.meta.url));

/** Changes the wall clock of processes that preload the library. Their monotonic clock is unaffected. */
export interface ClockShift {
  library: string;
  /** What the process needs in its environment, besides the preload. */
  env: { CLOCK_SHIFT_FILE: string };
  /** Sets the offset from the real time, in milliseconds. */
  shift(ms: number): void;
}

export type MaybeClockShift = ClockShift | { unavailable: string };

/** Whether this machine has what `makeClockShift` needs: Linux and a C compiler. */
export function canShiftClock(): boolean {
  return process.platform === 'linux' && Boolean(onPath('cc'));
}

/** Compiles the library into `folder`. If that is not possible, the result says why. */
export async function makeClockShift(folder: string): Promise<MaybeClockShift> {
  if (process.platform !== 'linux')
    return { unavailable: `clock shift unavailable: it needs Linux, not ${process.platform}` };
  const compiler = onPath('cc');
  if (!compiler) return { unavailable: 'clock shift unavailable: no C compiler (cc) on PATH' };
  const library = join(folder, 'clock-shift.so');
  try {
    await run(compiler, ['-O1', '-fPIC', '-shared', '-o', library, SOURCE]);
  } catch (error) {
    return { unavailable: `clock shift unavailable: ${(error as Error).message.trim()}` };
  }
  return shiftThrough(library, join(folder, 'clock-shift.micros'));
}

function shiftThrough(library: string, file: string): ClockShift {
  writeFileSync(file, Buffer.alloc(8));
  return { library, env: { CLOCK_SHIFT_FILE: file }, shift: (ms) => overwrite(file, ms) };
}

/** Writes the offset in place and in one call, since the running process has mapped the file. */
function overwrite(file: string, ms: number): void {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(BigInt(Math.round(ms * 1000)));
  const fd = openSync(file, 'r+');
  writeSync(fd, bytes, 0, 8, 0);
  closeSync(fd);
}
