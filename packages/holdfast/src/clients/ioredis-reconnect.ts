/**
 * Watches the pauses of ioredis and iovalkey between attempts to reconnect. By default, those of ioredis 6
 * double up to 5 s, which outlasts a lease that would have survived the outage itself. So a pause of the
 * default strategy is ended when the server is back. A strategy that the user has chosen is only reported.
 */
import type { DropWatch, Emitter } from './drops.ts';
import { type IoredisConnection, openIoredisLink } from './ioredis-link.ts';
import { ADVISED_PAUSE_MS, ReconnectProbe } from './reconnect-probe.ts';

type Strategy = 'retryStrategy' | 'clusterRetryStrategy';
type Options = Partial<Record<Strategy, unknown>>;

/** `reconnectTimeout` is private. A client without it is left alone. */
interface Internals {
  readonly status: string;
  readonly options: Options;
  reconnectTimeout?: NodeJS.Timeout | null;
  connect(): Promise<unknown>;
}

/** A probe needs only AUTH and PING, and each further command costs an error object when it fails. */
const NO_HANDSHAKE = { protocol: 2, replyMapping: 'legacy', disableClientInfo: true };

export function watchPauses(
  client: Emitter,
  strategy: Strategy,
  duplicate: (override: object) => IoredisConnection,
): Required<Pick<DropWatch, 'reconnectRemedy' | 'detach'>> {
  const redis = client as unknown as Internals;
  // Before version 6, `disconnect()` clears the timer but leaves the status.
  const isPaused = () => redis.status === 'reconnecting' && Boolean(redis.reconnectTimeout);
  const probe = new ReconnectProbe({
    isPaused,
    open: openIoredisLink((override) => duplicate({ ...override, ...NO_HANDSHAKE })),
    remedy: `${strategy}: (times) => Math.min(times * 50, ${ADVISED_PAUSE_MS})`,
    serverIsBack() {
      // A duplicate without the option gets the default. A Cluster's node has no `clusterRetryStrategy`, so
      // those pauses are never ended; by default they start at 100 ms and grow by only 2 ms.
      const plain = duplicate({ lazyConnect: true, [strategy]: undefined }) as unknown as Internals;
      if (redis.options[strategy] !== plain.options[strategy]) return;
      probe.stop();
      clearTimeout(redis.reconnectTimeout ?? undefined);
      redis.reconnectTimeout = null;
      redis.connect().catch(() => {}); // the client emits the error, and pauses again
    },
  });
  const paused = (pauseMs?: number) => probe.restart(pauseMs);
  client.on('reconnecting', paused);
  if (isPaused()) paused();
  return {
    reconnectRemedy: () => probe.remedy(),
    detach() {
      client.off('reconnecting', paused);
      probe.close();
    },
  };
}
