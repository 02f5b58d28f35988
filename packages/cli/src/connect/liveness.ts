/**
 * Replaces connections that a NAT or firewall has silently dropped. A connection is dead if its reply is
 * overdue while a new connection gets one. ioredis's `socketTimeout` would be simpler, but a value short
 * enough to save a lease would also cut a link that is merely slow.
 */
import { type Cluster, Redis } from 'ioredis';
import { DROPPED, Probe } from './probe.ts';

const INTERVAL = { minMs: 20, maxMs: 500 };
/**
 * Probes overlap, since one may be lost in the same outage. This limits their rate; their timeout then limits
 * their number.
 */
const MIN_PROBE_GAP_MS = 250;

/** A period in which a connection has had a request in flight and has received nothing. */
interface Stall {
  readonly stream: Redis['stream'];
  readonly bytesRead: number;
  nextProbeAt: number;
}

/**
 * Monitors a connected client until it is closed. Sends nothing unless a reply is at least `overdueMs` late.
 */
export function replaceDeadConnections(client: Redis | Cluster, overdueMs: number = INTERVAL.maxMs): void {
  const intervalMs = Math.min(INTERVAL.maxMs, Math.max(INTERVAL.minMs, overdueMs));
  const stalls = new WeakMap<Redis, Stall>();
  const check = (redis: Redis): void => {
    if (redis.status !== 'ready' || redis.commandQueue.length === 0) return;
    const stall = stalls.get(redis);
    if (stall === undefined || !isOngoing(redis, stall)) {
      stalls.set(redis, { stream: redis.stream, bytesRead: redis.stream.bytesRead, nextProbeAt: 0 });
    } else if (performance.now() >= stall.nextProbeAt) {
      stall.nextProbeAt = performance.now() + Math.max(MIN_PROBE_GAP_MS, 2 * intervalMs);
      // A failed probe means that reconnecting would not help either.
      replaceIfDead(redis, stall).catch(() => {});
    }
  };
  const timer = setInterval(
    () => (client instanceof Redis ? [client] : client.nodes()).forEach(check),
    intervalMs,
  ).unref();
  client.once('end', () => clearInterval(timer));
}

function isOngoing({ stream }: Redis, stall: Stall): boolean {
  return stream === stall.stream && stream.bytesRead === stall.bytesRead;
}

async function replaceIfDead(redis: Redis, stall: Stall): Promise<void> {
  using probe = new Probe(redis);
  const { error = '' } = await probe.send('PING');
  if (error === DROPPED || /max number of clients|^NOAUTH/.test(error)) return;
  // After a server stall, both replies arrive together. Read the other one first.
  await new Promise((resolve) => setImmediate(resolve));
  // The client reconnects and resends. `disconnect()` would first wait for a FIN that never comes.
  if (isOngoing(redis, stall)) stall.stream.destroy();
}
