/**
 * The calls that every library makes, on a fixed timetable. Each lock puts one step of the protocol inside
 * the fault. A random workload would need hours to tell a difference from chance.
 */
import { stopMsOf } from '../cooldown.ts';
import type { Random } from '../random.ts';

/**
 * `victim` and `peer` have the cell's round-trip time, and network faults hit only `victim`. `local` connects
 * directly.
 */
export const HOSTS = ['victim', 'peer', 'local'] as const;
export type Host = (typeof HOSTS)[number];

/** The default of Holdfast and redis-semaphore. */
export const TTL_MS = 10_000;
/** Halfway between two renewals of a lease that starts with the run. */
export const FAULT_AT_MS = 5_000;

/** Times are in ms since the start of the run. */
interface Call {
  readonly host: Host;
  readonly atMs: number;
  readonly ttlMs: number;
  readonly waitMs: number;
  /** The caller works for `holdMs`, and at least until `untilMs`. */
  readonly holdMs: number;
  readonly untilMs: number;
}

export interface SlowCall extends Call {
  /** How long the caller keeps working after its library has reported a loss. */
  readonly stopMs: number;
}

function call(host: Host, atMs: number, options: Partial<Call> = {}): Call {
  return { host, atMs, ttlMs: TTL_MS, waitMs: 3 * TTL_MS, holdMs: 100, untilMs: 0, ...options };
}

const times = (length: number, make: (i: number) => Call): Call[] =>
  Array.from({ length }, (_, i) => make(i));

/** The calls for each lock. */
export function workload(rttMs: number, faultMs: number, random: Random): [lock: string, SlowCall[]][] {
  return Object.entries(timetable(rttMs, faultMs)).map(([lock, calls]) => [
    lock,
    calls.map((one) => ({ ...one, stopMs: stopMsOf(one.ttlMs, random) })),
  ]);
}

function timetable(rttMs: number, faultMs: number): Record<string, readonly Call[]> {
  const during = FAULT_AT_MS + 500;
  const after = FAULT_AT_MS + faultMs + 1_500;
  // By then, the slowest library has reported a lost lease.
  const lossKnown = after + 3 * rttMs;
  return {
    'hold through the fault': [call('victim', 0, { untilMs: lossKnown }), call('peer', during)],
    'hand-off before the fault': [
      call('peer', 0, { untilMs: FAULT_AT_MS - 3 * rttMs - 1_000 }),
      call('victim', 1_000, { untilMs: lossKnown }),
    ],
    'hand-off during the fault': [call('peer', 0, { untilMs: during }), call('victim', 2_000)],
    'release during the fault': [call('victim', 0, { untilMs: during }), call('peer', 2_000)],
    'acquire during the fault': [call('victim', during)],
    'queue behind a new request': [call('victim', during), call('peer', during + 1_500)],
    'timeout during the fault': [call('victim', during, { waitMs: 2_000 }), call('peer', after)],
    'queue behind the victim': [
      call('peer', 0, { untilMs: during }),
      call('victim', 2_000),
      call('peer', 3_000),
    ],
    'single attempts': [0, during, after + 3_000].map((atMs) => call('victim', atMs, { waitMs: 0 })),
    'burst after the fault': times(4, (i) => call(i % 2 === 0 ? 'victim' : 'peer', after + i * 50)),
    ...(faultMs === 0 && {
      'short ttl': [call('peer', 3_000, { ttlMs: 1_000 + 3 * rttMs, waitMs: 5_000, holdMs: 4_000 })],
      'busy local caller': [
        ...times(24, (i) => call('local', i * 250, { holdMs: 20 })),
        ...times(2, (i) => call('peer', 1_300 + i * 3_000, { waitMs: 4_000 })),
      ],
    }),
  };
}
