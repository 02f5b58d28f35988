/** Describes the current holder for the messages that `run` prints while it waits. */
import type { Holdfast, ProcessCard } from 'holdfast';
import { shortly } from '../say/duration.ts';
import { visible } from '../say/printable.ts';
import { note } from '../say/report.ts';

/** Shorter waits are not reported. */
const LONG_MS = 1_000;

/** For example ` (host/123, run backup, for 12 s)`; empty if the holder is unknown. */
export async function whoHolds(holdfast: Holdfast, name: string, isSemaphore: boolean): Promise<string> {
  try {
    if (isSemaphore) {
      const { held, limit, cooling } = await holdfast.semaphore(name).inspect();
      const first = cooling[0];
      const soon = first === undefined ? '' : `, next available in ${shortly(first.freeAgainInMs)}`;
      return ` (${held} of ${limit ?? '?'} permits held${soon})`;
    }
    const { holder, heldForMs, foreign, freeAgainInMs } = await holdfast.inspect(name);
    if (freeAgainInMs !== undefined) return ` (${coolingText(freeAgainInMs)})`;
    if (foreign) return ' (held by another library)';
    if (holder === undefined) return '';
    return ` (${person(holder)}, for ${shortly(heldForMs)})`;
  } catch {
    return '';
  }
}

/** Reports the holder once if the wait takes over a second. Dispose of it when the wait ends. */
export function sayWhatWeWaitFor(
  holdfast: Holdfast,
  name: string,
  isSemaphore: boolean,
  json?: boolean,
): Disposable {
  let over = false;
  const timer = setTimeout(async () => {
    const who = await whoHolds(holdfast, name, isSemaphore);
    if (!over) note(`waiting for ${visible(name)}${who}`, json);
  }, LONG_MS);
  return {
    [Symbol.dispose]() {
      over = true;
      clearTimeout(timer);
    },
  };
}

/** Describes a released lock that `minHoldMs` or a cooldown keeps reserved. */
export function coolingText(freeAgainInMs: number | undefined): string | undefined {
  return freeAgainInMs === undefined ? undefined : `cooling down, available in ${shortly(freeAgainInMs)}`;
}

/** `host/123 (label)`, or the client ID if the process info has expired. */
export function person({ host, pid, label, clientId }: ProcessCard): string {
  const who = host === undefined ? clientId : `${host}/${pid ?? '?'}`;
  return label === undefined ? who : `${who} (${label})`;
}
