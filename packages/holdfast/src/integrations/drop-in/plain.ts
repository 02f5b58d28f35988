/**
 * The drop-ins' fallback backend (see `handle.ts`). "Plain" locks are stored in the original libraries' own
 * format, with no queue and no fencing token. They cover what a lease cannot: locks that an original
 * acquired, restricted Redis users, mocks, custom scripts, and odd arguments such as a TTL of 0.
 */
import type { Connection, Evaluate } from './connection.ts';
import { type Handle, NotOurs } from './handle.ts';
import type { Servers } from './servers.ts';
import { type Run, runAsIs } from './tallied-run.ts';

/**
 * Each script gets the value as ARGV[1] and the ttl as ARGV[2], and returns the number of keys that it has
 * changed.
 */
export type Scripts = Readonly<Record<'acquire' | 'renew' | 'release', string>>;

export const LOCK_SCRIPTS: Scripts = {
  acquire: `
for n = 1, #KEYS do if redis.call('exists', KEYS[n]) > 0 then return 0 end end
for n = 1, #KEYS do redis.call('set', KEYS[n], ARGV[1], 'PX', ARGV[2]) end
return #KEYS`,
  // This uses SET, because PEXPIRE would delete the key for a ttl of 0 and report success.
  renew: `
for n = 1, #KEYS do if redis.call('get', KEYS[n]) ~= ARGV[1] then return 0 end end
for n = 1, #KEYS do redis.call('set', KEYS[n], ARGV[1], 'PX', ARGV[2]) end
return #KEYS`,
  // This uses `pcall`, because in ioredis-mock, DEL raises an error for the empty key.
  release: `
local deleted = 0
for n = 1, #KEYS do
  if redis.call('get', KEYS[n]) == ARGV[1] then deleted = deleted + 1 redis.pcall('del', KEYS[n]) end
end
return deleted`,
};

export interface PlainFormat {
  readonly scripts: Scripts;
  /** Sends a script through a client that Holdfast has no adapter for, such as a mock. */
  readonly evaluate?: Evaluate;
  /** Whether several attempts use the same value. */
  readonly reusesValues?: boolean;
  /** Whether a server grants a repeated acquire again, as it does for a semaphore that has room. */
  readonly repeatsGrants?: boolean;
  /** Returns the scripts' further arguments, from ARGV[3] on. */
  readonly moreArgs?: () => string[];
}

export class PlainHandle implements Handle {
  expiresAt = 0;

  constructor(
    private readonly servers: Servers,
    private readonly format: PlainFormat,
    private readonly keys: readonly string[],
    readonly value: string,
  ) {}

  /** A program may use one value for other keys or servers too. */
  get id(): string {
    return JSON.stringify([this.servers.number, this.keys, this.value]);
  }

  /**
   * Makes one attempt. If it gets no majority, the lock is released on each server that may have granted it.
   */
  async acquire(ttlMs: number): Promise<this> {
    const votes = new Map<Connection, Promise<void>>();
    try {
      await this.run('acquire', ttlMs, votes);
      return this;
    } catch (error) {
      const undone = [...votes].map(([connection, vote]) => {
        const undo = () => this.send(connection, 'release', 0).catch(() => {});
        // A server that turned the attempt away is skipped: it may have another caller's lock with the same
        // value.
        return vote.then(undo, (reason: unknown) => (reason instanceof NotOurs ? undefined : undo()));
      });
      // The undo is awaited if the next attempt uses the same value, since a late undo could release that
      // lock.
      if (this.format.reusesValues) await Promise.all(undone);
      throw error;
    }
  }

  renew(ttlMs: number): Promise<void> {
    return this.run('renew', ttlMs);
  }

  release(): Promise<void> {
    return this.run('release', 0);
  }

  /** @param votes is filled with each server's outcome, so that `acquire` can undo a partial success */
  private async run(
    operation: keyof Scripts,
    ttlMs: number,
    votes?: Map<Connection, Promise<void>>,
  ): Promise<void> {
    const sentAt = performance.now();
    const isRepeatable = operation === 'renew' || (operation === 'acquire' && this.format.repeatsGrants);
    const run = isRepeatable ? this.servers.countingOnce() : runAsIs;
    await this.servers.onMajority((connection) => {
      const vote = this.send(connection, operation, ttlMs, run);
      votes?.set(connection, vote);
      return vote;
    });
    this.expiresAt = sentAt + ttlMs;
  }

  private async send(
    connection: Connection,
    operation: keyof Scripts,
    ttlMs: number,
    run: Run = runAsIs,
  ): Promise<void> {
    const { keys } = this;
    const { scripts, moreArgs, evaluate } = this.format;
    const args = [this.value, String(ttlMs), ...(moreArgs?.() ?? [])];
    const applied = Number(await run(connection, { script: scripts[operation], keys, args }, evaluate));
    if (applied !== keys.length) throw new NotOurs(applied);
  }
}
