/**
 * The semaphores, which are semaphores of Holdfast. They do not use the keys of redis-semaphore, since that library would delete Holdfast's
 * entries. docs/migrating.md says what to do while both libraries are in use.
 */
import { NotAdoptedError } from '../../errors.ts';
import type { Holdfast } from '../../holdfast.ts';
import type { Lease } from '../../lease/lease.ts';
import { checkPermits } from '../../options.ts';
import { Semaphore as HoldfastSemaphore } from '../../primitives/semaphore.ts';
import { checkKey, holdfastOf } from './instances.ts';
import { Lock, type LockOptions, type Rules } from './lock.ts';

interface Limit {
  readonly limit: number;
  readonly version: number;
}

/** The last limit that this process has set for each name. */
const limits = new WeakMap<Holdfast, Map<string, Limit>>();
const MAX_LIMITS = 10_000;

/** In redis-semaphore, each caller's own limit counts. So a new limit gets a higher version here, and replaces the one before it. */
function versionOf(holdfast: Holdfast, name: string, limit: number): number {
  const known = limits.get(holdfast) ?? new Map<string, Limit>();
  limits.set(holdfast, known);
  const last = known.get(name);
  if (last?.limit === limit) return last.version;
  const version = Math.max(Date.now(), (last?.version ?? 0) + 1);
  known.set(name, { limit, version });
  const [oldest] = known.keys();
  if (known.size > MAX_LIMITS && oldest !== undefined) known.delete(oldest);
  return version;
}

/** The text that `lease.detach()` returns is accepted as an identifier, too. It begins with this. */
const DETACHED = '{"holdfast":';

/** Several permits at once, of a semaphore over a majority of independent servers. */
export class RedlockMultiSemaphore extends Lock {
  protected readonly kind: string = 'redlock-multi-semaphore';
  readonly #holdfast: Holdfast;
  readonly #semaphore: HoldfastSemaphore;
  readonly #permits: number;

  /** @throws TypeError or RangeError for an invalid client, key or number of permits */
  constructor(
    clients: readonly object[],
    key: string,
    maxCount: number,
    permits: number,
    options?: LockOptions,
  ) {
    super(`semaphore:${checkKey(key)}`, options);
    const name = `holdfast-semaphore:${key}`;
    this.#holdfast = holdfastOf(clients);
    const limitVersion = versionOf(this.#holdfast, name, maxCount);
    this.#semaphore = this.#holdfast.semaphore(name, { limit: maxCount, limitVersion });
    this.#permits = checkPermits(permits, undefined, false);
  }

  protected take(
    { ttlMs, renew, renewEveryMs }: Rules,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<Lease> {
    const options = { ttlMs, renew, renewEveryMs, waitMs, signal, permits: this.#permits };
    return HoldfastSemaphore.acquireAs(this.#semaphore, this.identifier, options);
  }

  protected async takeOver(rules: Rules): Promise<Lease | undefined> {
    if (!this.identifier.startsWith(DETACHED))
      return await HoldfastSemaphore.takeOver(this.#semaphore, this.identifier, {
        ...rules,
        permits: this.#permits,
      });
    try {
      return await this.#holdfast.adopt(this.identifier, rules);
    } catch (error) {
      if (error instanceof NotAdoptedError) return undefined;
      throw error;
    }
  }
}

/** One permit of a semaphore over a majority of independent servers. */
export class RedlockSemaphore extends RedlockMultiSemaphore {
  protected override readonly kind = 'redlock-semaphore';

  /** @throws TypeError or RangeError for an invalid client, key or number of permits */
  constructor(clients: readonly object[], key: string, maxCount: number, options?: LockOptions) {
    super(clients, key, maxCount, 1, options);
  }
}

/** Several permits of a semaphore at once. */
export class MultiSemaphore extends RedlockMultiSemaphore {
  protected override readonly kind: string = 'multi-semaphore';
  protected override readonly isRedlock = false;

  /** @throws TypeError or RangeError for an invalid client, key or number of permits */
  constructor(client: object, key: string, maxCount: number, permits: number, options?: LockOptions) {
    super([client], key, maxCount, permits, options);
  }
}

export class Semaphore extends MultiSemaphore {
  protected override readonly kind = 'semaphore';

  /** @throws TypeError or RangeError for an invalid client, key or number of permits */
  constructor(client: object, key: string, maxCount: number, options?: LockOptions) {
    super(client, key, maxCount, 1, options);
  }
}
