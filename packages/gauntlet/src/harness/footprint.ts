/** Check C8 while the workers run: their subscriptions, connections and heaps stay within bounds. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisProcess } from '@holdfast/testkit';
import type { Violation } from '../check/violation.ts';
import type { FaultTargets } from '../faults/fault.ts';

const EVERY_MS = 5_000;
/** A server that is stopped is left out of a sample. */
const REPLY_MS = 1_000;

/** Each is per worker. The connections are those to the busiest server. */
export type Footprint = Record<
  'subscriptions' | 'connections' | 'new connections a second' | 'MB of heap growth',
  number
>;

/** Samples until `signal` aborts, and resolves with the peaks. */
export async function peakFootprint(
  { pool, servers }: FaultTargets,
  signal: AbortSignal,
): Promise<Footprint> {
  const peak: Footprint = {
    subscriptions: 0,
    connections: 0,
    'new connections a second': 0,
    'MB of heap growth': 0,
  };
  const note = (what: keyof Footprint, values: readonly number[]): void => {
    peak[what] = Math.ceil(Math.max(peak[what], ...values.filter(Number.isFinite)));
  };
  const workers = pool.running.length;
  let firstHeaps: readonly number[] | undefined;
  let last = { at: 0, accepted: [] as number[] };
  while (await sleep(EVERY_MS, true, { signal }).catch(() => false)) {
    const infos = await Promise.all(servers.map(infoOf));
    const read = (field: string): number[] =>
      infos.map((info) => Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(info)?.[1]) / workers);
    const channels = [...read('pubsub_channels'), ...read('pubsubshard_channels')];
    note('subscriptions', [channels.reduce((sum, count) => sum + (count || 0), 0)]);
    note('connections', read('connected_clients'));
    const now = { at: performance.now() / 1_000, accepted: read('total_connections_received') };
    note(
      'new connections a second',
      now.accepted.map((count, i) => (count - (last.accepted[i] ?? count)) / (now.at - last.at)),
    );
    last = now;
    const heaps = await pool.heaps();
    firstHeaps ??= heaps;
    note(
      'MB of heap growth',
      heaps.map((bytes, i) => (bytes - (firstHeaps?.[i] ?? bytes)) / 1e6),
    );
  }
  return peak;
}

function infoOf(server: RedisProcess): Promise<string> {
  return Promise.race([server.command('INFO').then(String, () => ''), sleep(REPLY_MS, '')]);
}

export function excessOf(peak: Footprint, allowed: Footprint): Violation[] {
  return (Object.keys(allowed) as (keyof Footprint)[])
    .filter((what) => peak[what] > allowed[what])
    .map((what) => ({
      check: 'C8',
      text: `${peak[what]} ${what} per worker; at most ${allowed[what]} are allowed`,
    }));
}
