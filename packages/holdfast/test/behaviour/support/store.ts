/** A store on a real server, for tests below the public API. */
import { Redis } from 'ioredis';
import { fromIoredis } from '../../../src/index.ts';
import { CompleteStore } from '../../../src/store/complete-store.ts';
import { Tallies } from '../../../src/store/tally.ts';
import type { CallLimits } from '../../../src/store/target.ts';
import { monotonicClock as clock } from '../../../src/util/clock.ts';

export const limits = (): CallLimits => ({ deadlineAt: clock.now() + 30_000 });
export const tally = () => new Tallies(clock).begin();

export function openStore(port: number): { store: CompleteStore; redis: Redis } & Disposable {
  const redis = new Redis({ host: '127.0.0.1', port });
  const store = new CompleteStore({
    client: fromIoredis(redis),
    clock,
    prefix: '',
    clientId: 'client',
    commandTimeoutMs: 30_000,
    minReplicas: 0,
  });
  return { store, redis, [Symbol.dispose]: () => redis.disconnect() };
}
