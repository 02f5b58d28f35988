import { startServer } from './start-server.ts';

const SHIFT_S = 3_600;

/**
 * Says why the clock of a server cannot be shifted on this machine; `undefined` if it can. It tries the shift
 * on a server, because a library that compiles may still have no effect: it is not loaded into a statically
 * linked program, or from a temporary folder that is mounted `noexec`.
 */
export async function whyNoClockShift(): Promise<string | undefined> {
  const started = await startServer({ clockShift: true }).catch((error: Error) => error);
  if (started instanceof Error) return started.message;
  await using server = started;
  await server.shiftClock(SHIFT_S * 1_000);
  const [seconds] = (await server.command('TIME')) as string[];
  if (Number(seconds) - Date.now() / 1_000 > SHIFT_S / 2) return undefined;
  return `clock shift unavailable: the preloaded library has no effect on ${server.binary.label}`;
}
