/** The result of `singleFlight` in memory. */
import { backgroundTimeout } from '../../util/background.ts';
import { monotonicClock } from '../../util/clock.ts';
import type { StoredResult } from '../store.ts';
import type { MemoryName } from './memory-acquirable.ts';
import type { MemoryServer } from './memory-server.ts';

export function memoryResult(server: MemoryServer, lock: MemoryName): StoredResult {
  const { results } = server;
  return {
    async read(known) {
      const stored = results.get(lock.key);
      if (stored === undefined) return { id: '0' };
      const { id, payload, keptUntil } = stored;
      const keptMs = keptUntil - monotonicClock.now();
      const isUsable = known === undefined ? keptMs > 0 : id !== known;
      return isUsable ? { id, result: { payload, keptMs } } : { id };
    },
    async publish(value, { payload, keepMs, ttlMs }) {
      const state = server.at(lock);
      if (![...state.leases].some(([holderId, { token }]) => value === `${holderId}:${token}`)) return false;
      clearTimeout(results.get(lock.key)?.expiry);
      const expiry = backgroundTimeout(() => results.delete(lock.key), ttlMs).unref();
      results.set(lock.key, { id: value, payload, keptUntil: monotonicClock.now() + keepMs, expiry });
      state.pollAgain();
      return true;
    },
  };
}
