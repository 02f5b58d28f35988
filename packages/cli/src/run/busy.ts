/** Describes the current holder for the messages that `run` prints while it waits. */
import type { Holdfast, ProcessCard } from 'holdfast';
import { formatDuration } from '../format/duration.ts';
import { visible } from '../format/printable.ts';
import { note } from '../format/report.ts';

/** Shorter waits are not reported. */
const LONG_MS = 1_000;

/** For example ` (host/123, run backup, for 12 s)`; empty if the holder is unknown. */
export async function describeHolder(
  holdfast: Holdfast,
  name: string,
  isSemaphore: boolean,
): Promise<string> {
  try {
    if (isSemaphore) {
      const { held, limit, cooling } = await holdfast.semaphore(name).inspect();
      const first = cooling[0];
      const soon = first === undefined ? '' : `, next available in ${formatDuration(first.freeAgainInMs)}`;
      return ` (${held} of ${limit ?? '?'} permits held${soon})`;
    }
    const { holder, heldForMs, foreign, freeAgainInMs } = await holdfast.inspect(name);
    if (freeAgainInMs !== undefined) return ` (${cooldownText(freeAgainInMs)})`;
    if (foreign) return ' (held by another library)';
    if (holder === undefined) return '';
    return ` (${formatProcess(holder)}, for ${formatDuration(heldForMs)})`;
  } catch {
    return '';
  }
}

/** Reports the holder once if the wait takes over a second. Dispose of it when the wait ends. */
export function reportLongWait(
  holdfast: Holdfast,
  name: string,
  isSemaphore: boolean,
  json?: boolean,
): Disposable {
  let done = false;
  const timer = setTimeout(async () => {
    const who = await describeHolder(holdfast, name, isSemaphore);
    if (!done) note(`waiting for ${visible(name)}${who}`, json);
  }, LONG_MS);
  return {
    [Symbol.dispose]() {
      done = true;
      clearTimeout(timer);
    },
  };
}

/** Describes a released lock that `minHoldMs` or a cooldown keeps reserved. */
export function cooldownText(freeAgainInMs: number | undefined): string | undefined {
  return freeAgainInMs === undefined
    ? undefined
    : `cooling down, available in ${formatDuration(freeAgainInMs)}`;
}

/** `host/123 (label)`, or the client ID if the process info has expired. */
export function formatProcess({ host, pid, label, clientId }: ProcessCard): string {
  const who = host === undefined ? clientId : `${host}/${pid ?? '?'}`;
  return label === undefined ? who : `${who} (${label})`;
}
