/**
 * Stores the outcomes of `singleFlight` for `Holdfast.inMemory()`. It mirrors `lua/single-flight/`, and
 * `store/results.ts` documents the methods. A *run* is one execution of the user's function under the lock,
 * and is identified by the fencing token of its lease.
 */
import { MAX_WAIT_MS } from '../../options/values.ts';
import { tokenIn } from '../../protocol/holder-id.ts';
import { backgroundTimeout } from '../../util/background.ts';
import { monotonicClock as clock } from '../../util/clock.ts';
import type { StoredResult } from '../results.ts';
import type { MemoryName } from './memory-acquirable.ts';
import type { MemoryFlight, MemoryServer } from './memory-server.ts';

/** A record stays at least this long, so that callers that were already waiting can still read it. */
const MIN_STORED_MS = 10_000;
/**
 * A `forget` is backdated by this much. Under fake timers, a caller that comes after it would otherwise have
 * the same time, and get the forgotten result.
 */
const TIE_MS = 0.001;

export function memoryResult(server: MemoryServer, lock: MemoryName): StoredResult {
  const { flights } = server;
  const stored = (): MemoryFlight => flights.get(lock.key) ?? { lastFailure: 0, finalFailure: undefined };
  const holder = () => [...server.at(lock).leases.values()][0];
  /** When `forget` was first called during the current run; `undefined` if it was not. */
  const forgottenAt = ({ forgotten }: MemoryFlight) =>
    forgotten?.run === holder()?.token ? forgotten?.at : undefined;

  /**
   * Saves the record, and restarts its expiry timer. A `forget` has to be remembered until its run ends, so
   * the record does not expire while that run holds the lock.
   */
  function store(flight: MemoryFlight): void {
    const ms = Math.min(MAX_WAIT_MS, Math.max(MIN_STORED_MS, (flight.result?.validUntil ?? 0) - clock.now()));
    const expire = () => {
      // The kind is checked first, since `forgottenAt` would throw if the name were now in use as a
      // semaphore.
      const isMarked = server.names.get(lock.key)?.kind === 'lock' && forgottenAt(flight) !== undefined;
      // A result may be kept for longer than one timer can wait.
      if (isMarked || (flight.result?.validUntil ?? 0) > clock.now()) store(flight);
      else flights.delete(lock.key);
    };
    clearTimeout(flight.expiry);
    flight.expiry = backgroundTimeout(expire, ms).unref();
    flights.set(lock.key, flight);
  }

  return {
    async read(after) {
      const [flight, lease, now] = [stored(), holder(), clock.now()];
      const { result, forgotten, lastFailure, finalFailure } = flight;
      if (after === undefined && result && result.validUntil > now) return { payload: result.payload };
      const isUsable = result && after !== undefined && result.run > after;
      return {
        now,
        lastRun: Math.max(result?.run ?? 0, forgotten?.run ?? 0),
        result: isUsable ? { payload: result.payload, validUntil: result.validUntil } : undefined,
        holder: lease && { token: lease.token, remainingMs: lease.expiresAt - now },
        forgottenAt: forgottenAt(flight),
        lastFailure,
        finalFailure,
      };
    },
    async publish(value, { payload, endedAt, keepMs }) {
      const [flight, run] = [stored(), holder()?.token];
      if (run === undefined || run !== tokenIn(value)) return undefined;
      const at = forgottenAt(flight);
      // New callers get the result until `keepMs` after the run's end, or until a `forget` during the run.
      const validUntil = Math.min(Math.min(clock.now(), endedAt) + keepMs, at ?? Infinity);
      store(Object.assign(flight, { result: { run, payload, validUntil } }));
      server.at(lock).pollAgain();
      return { forgottenAt: at };
    },
    async fail(value, error) {
      const [flight, run] = [stored(), holder()?.token];
      if (run === undefined || run !== tokenIn(value)) return;
      store(Object.assign(flight, { lastFailure: run }));
      if (error === undefined) return;
      flight.finalFailure = { run, at: forgottenAt(flight) ?? clock.now(), error };
      server.at(lock).pollAgain();
    },
    async forget() {
      const [flight, run, now] = [stored(), holder()?.token, clock.now() - TIE_MS];
      if (run !== undefined && flight.forgotten?.run !== run) flight.forgotten = { run, at: now };
      if (flight.result !== undefined) flight.result.validUntil = Math.min(flight.result.validUntil, now);
      if (run !== undefined || flight.result !== undefined) store(flight);
    },
  };
}
