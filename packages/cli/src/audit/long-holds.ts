/** Reports locks that have been held far longer than is usual for their name while others wait. */
import { adviceFrom, type HoldAdvice, type ProcessCard } from 'holdfast';
import type { Connection } from '../connect/client.ts';
import { bold, dim, warn } from '../format/color.ts';
import { formatDuration } from '../format/duration.ts';
import { printable, visible } from '../format/printable.ts';
import { suggest } from '../format/suggest.ts';
import { readHoldTimes, readText } from '../inspect/hold-times.ts';
import { namespaceOf, parseProcessInfo, processKey } from '../internal.ts';
import { formatProcess } from '../run/busy.ts';
import type { Contended } from './contention.ts';

export interface LongHold {
  readonly key: string;
  readonly holder: ProcessCard;
  readonly fencingToken: number;
  readonly heldForMs: number;
  readonly waiting: number;
  /** How long a hold of this name usually takes at most; `undefined` if no process has published that. */
  readonly usualMs: number | undefined;
}

/** A shorter hold is never reported: a garbage collection or a slow query explains it. */
export const MIN_HELD_MS = 2_000;
const TIMES_USUAL = 5;
/** The limit if nothing is known about the name. After this long, a caller times out by default. */
const UNKNOWN_LIMIT_MS = 10_000;

/** The longest hold comes first. */
export async function longHolds(
  connections: readonly Connection[],
  locks: readonly Contended[],
): Promise<LongHold[]> {
  if (locks.length === 0) return [];
  const holdTimes = await readHoldTimes(
    { connections, prefix: '', proxied: false },
    Number.POSITIVE_INFINITY,
  );
  // Each node of a quorum has the same lock.
  const distinct = new Map(locks.map((one) => [one.key, one])).values();
  const found = [...distinct].map(async ({ location, clientId, ...lock }) => {
    const namespace = namespaceOf(location);
    const usualMs = usualHoldMs(adviceFrom(holdTimes.get(namespace) ?? [], location.name)[0]);
    if (lock.heldForMs <= (usualMs === undefined ? UNKNOWN_LIMIT_MS : TIMES_USUAL * usualMs)) return [];
    const texts = connections.map(({ client }) => readText(client, processKey(clientId, namespace)));
    const holder = parseProcessInfo(clientId, (await Promise.all(texts)).find(Boolean));
    return [{ ...lock, holder, usualMs }];
  });
  return (await Promise.all(found)).flat().sort((a, b) => b.heldForMs - a.heldForMs);
}

function usualHoldMs(advice: HoldAdvice | undefined): number | undefined {
  if (advice === undefined || advice.holds <= advice.lost) return undefined;
  // Earlier hangs that ended in a forced release must not make a hang look usual.
  return advice.lost * 100 > advice.holds ? advice.medianMs : advice.p99Ms;
}

export function longHoldBlock({
  key,
  holder,
  fencingToken,
  heldForMs,
  waiting,
  usualMs,
}: LongHold): string[] {
  const usual =
    usualMs === undefined
      ? 'its usual hold time is unknown, and a leader or a long job looks the same'
      : `a hold usually ends within ${formatDuration(usualMs)}`;
  const release = suggest('release', [key], { flags: ['--holder', String(fencingToken)] });
  return [
    `${warn('NOTE')}  ${bold(visible(key))}  ${dim(`(${waiting} waiting)`)}`,
    `  held for ${formatDuration(heldForMs)} by ${printable(formatProcess(holder))}`,
    `  why: the holder may be hung; ${usual}`,
    `  fix: if it is hung, restart it or run ${release}; maxHoldMs ends such a hold automatically`,
    '',
  ];
}
