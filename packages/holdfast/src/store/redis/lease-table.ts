/**
 * The base of `RedisSemaphore` and `RedisReadWrite`. Both keep a "table" on the server, which is a sorted set
 * of leases, and a queue of waiters. So they acquire, release, adopt and inspect in the same way, with
 * different scripts. To "serve" the queue is to grant leases to the waiters at its front whose requests fit.
 * - `LeaseTable` stands for one name, and sends the scripts.
 * - `TableDriver` supplies what differs between the two primitives.
 * - `TablePart` is the base of their targets: some permits, one mode, or an upgrade.
 */

import type { Subject } from '../../errors.ts';
import { scripts } from '../../lua/generated-all.ts';
import type { Script } from '../../lua/script.ts';
import type { QueueEntry } from '../../protocol/grant.ts';
import { valueParts } from '../../protocol/holder-id.ts';
import { type EntryKind, entryText } from '../../protocol/wire-format.ts';
import type {
  AcquireReply,
  AcquireRequest,
  CallLimits,
  OnLateGrant,
  ReleaseOptions,
  ReleaseReply,
  ReplacedLease,
} from '../target.ts';
import { BaseTarget } from '../target.ts';
import type { LocalDelivery } from './local-delivery.ts';
import { rows, sharedReply, texts } from './replies.ts';
import type { ScriptRunner } from './script-runner.ts';

/** The parts of the store that all of its tables use. */
export interface TableServer {
  readonly runner: ScriptRunner;
  readonly localDelivery: LocalDelivery;
  /** The letter in a queue entry that says how to notify the waiter: by plain or sharded pub/sub. */
  readonly kindInQueue: EntryKind;
  readonly channelOf: (mainKey: string) => string;
}

export interface TableDriver {
  readonly kind: Subject['kind'];
  /** `find` looks up a lease by its token, for `forceRelease`. */
  readonly scripts: Readonly<Record<'release' | 'inspect' | 'find', Script>>;
  /** Arguments with which the release script only serves the queue. */
  readonly serveArgs: readonly string[];
  /** The cursor of the first page of leases. */
  readonly firstPage: string;
  /** Arguments that release the lease which the `find` script has returned. */
  forceArgs(found: readonly string[], token: string): readonly string[];
  /** Parses the reply of an acquire script that arrives after its call has failed. */
  readonly parse: (raw: unknown) => AcquireReply | undefined;
}

export class LeaseTable implements Subject {
  readonly kind: Subject['kind'];
  readonly key: string;

  constructor(
    private readonly server: TableServer,
    private readonly driver: TableDriver,
    readonly name: string,
    private readonly keys: readonly [leases: string, queue: string, offers: string],
  ) {
    this.kind = driver.kind;
    this.key = keys[0];
  }

  get channel(): string {
    return this.server.channelOf(this.key);
  }

  /**
   * Encodes the waiter's entry as a member of the queue's sorted set, or as `''` if the caller does not wait.
   * @param wants the request: 'permits slotted', a mode's letter, or 'holderId:token/attempt' for an upgrade
   */
  member(entry: QueueEntry | undefined, wants: string): string {
    return entry === undefined ? '' : entryText(entry, this.server.kindInQueue, `${wants} `);
  }

  run(script: Script, args: readonly string[], limits: CallLimits): Promise<unknown> {
    return this.server.runner.run({ script, keys: this.keys, args, limits, subject: this });
  }

  /** Runs a script that needs only the key of the leases. */
  onLeases(script: Script, args: readonly string[], limits: CallLimits): Promise<unknown> {
    return this.server.runner.script(script, [this.key], args, { limits, subject: this });
  }

  /**
   * Runs an acquire script, and repeats it while it replies 'more'. Each such call has dropped 500 expired
   * leases or served 500 waiters, so the repetition ends.
   * @param read maps the fields of the last reply
   */
  acquire<T = readonly string[]>(
    script: Script,
    args: readonly string[],
    limits: CallLimits,
    lateGrant: OnLateGrant,
    read?: (fields: readonly string[]) => T,
  ): Promise<T> {
    const { runner } = this.server;
    const request = {
      script,
      keys: this.keys,
      args,
      limits,
      subject: this,
      parse: this.driver.parse,
      lateGrant,
    };
    const replied = (raw: unknown): T | Promise<T> => {
      const fields = fieldsOf(raw);
      if (fields[0] === 'more') return runner.run(request, replied);
      return read === undefined ? (fields as T) : read(fields);
    };
    return runner.run(request, replied);
  }

  /**
   * Runs a script that frees capacity, and serves the queue. Appends the script's last arguments: the
   * caller's own channel, and its report if it has given up.
   */
  release(
    args: readonly string[],
    limits: ReleaseOptions,
    script = this.driver.scripts.release,
  ): Promise<ReleaseReply> {
    const { runner, localDelivery } = this.server;
    // The script returns the grants for this process's waiters in its reply (`local-delivery.ts`). `deliver`
    // passes them on even if that reply comes after the call has failed. If this process has no waiters,
    // `ownChannel` is '', and there is no `deliver`.
    const served = localDelivery.served(this.channel, limits, (ownChannel, commandLimits, deliver) => {
      const late = deliver && ((raw: unknown) => deliver(fieldsOf(raw)));
      const all = limits.gaveUp === undefined ? [...args, ownChannel] : [...args, ownChannel, limits.gaveUp];
      const request = { script, keys: this.keys, args: all, limits: commandLimits, subject: this, late };
      return runner.run(request, fieldsOf);
    });
    return served.then(({ status, isQueueDone, reply: ifHeld }) => {
      const reply = status === 'expired' || status === 'gone' ? 'expired' : ifHeld;
      return isQueueDone ? reply : this.serve(limits).then(() => reply);
    });
  }

  /**
   * Serves the rest of a queue that was too long for one call. Each call serves 500 waiters, so the loop
   * ends.
   */
  async serve(callLimits: CallLimits): Promise<void> {
    // The capacity is free by now, so the waiters get it even if the call rejects.
    const limits = { ...callLimits, isAbandoned: undefined };
    const args = [...this.driver.serveArgs, NO_CHANNEL];
    for (;;) {
      const [, served] = fieldsOf(await this.run(this.driver.scripts.release, args, limits));
      if (served !== 'more') return;
    }
  }

  async forceRelease(fencingToken: number, limits: CallLimits): Promise<ReleaseReply> {
    const token = String(fencingToken);
    const found = texts(await this.onLeases(this.driver.scripts.find, [token], limits));
    return found.length === 0 ? 'expired' : await this.release(this.driver.forceArgs(found, token), limits);
  }

  /**
   * Reads all leases with the inspect script, page by page. Each page after the first gets a new timeout.
   * `fields` contains the items of the last reply between the server's time and the leases.
   */
  protected async readPages<L>(
    parseRow: (row: readonly string[], serverUs: number) => L,
    limits: CallLimits,
  ): Promise<{ leases: L[]; serverUs: number; fields: unknown[] }> {
    // A lease can appear on two pages, so the leases are collected by holder and token.
    const found = new Map<string, L>();
    let from = this.driver.firstPage;
    for (let pageLimits = limits; ; pageLimits = this.server.runner.limits()) {
      const reply = await this.run(this.driver.scripts.inspect, [from, String(PAGE)], pageLimits);
      const [nowUs, ...fields] = reply as unknown[];
      const serverUs = Number(nowUs);
      // Each lease has five fields, of which the first is its holder, the third its token, and the last its
      // expiry.
      const page = rows(fields.pop(), 5);
      for (const row of page) {
        const [holder, , token] = row;
        found.set(`${holder} ${token}`, parseRow(row, serverUs));
      }
      if (page.length < PAGE) return { leases: [...found.values()], serverUs, fields };
      from = nextPage(page, from);
    }
  }

  /**
   * Transfers the lease `from` to the request's holder, with a new token. `unadopt` undoes this.
   * @param what the number of permits, or the letter of the mode
   */
  async adopt(
    what: string,
    from: ReplacedLease,
    { holderId, ttlMs }: AcquireRequest,
    limits: CallLimits,
    lateGrant: OnLateGrant,
  ): Promise<AcquireReply> {
    const args = [
      ...splitValue(from.value),
      what,
      holderId,
      NEW_TOKEN,
      String(ttlMs),
      String(from.cooldownMs ?? 0),
    ];
    const raw = await this.server.runner.run({
      script: scripts.adoptShared,
      keys: [this.key],
      args,
      limits,
      subject: this,
      parse: parseReply,
      lateGrant,
    });
    return parseReply(raw) ?? { status: 'busy', remainingMs: -1, foreign: false };
  }

  async unadopt(what: string, from: ReplacedLease, value: string, limits: CallLimits): Promise<ReleaseReply> {
    const args = [...splitValue(value), what, ...splitValue(from.value), KEEP_EXPIRY];
    const [status] = texts(await this.onLeases(scripts.adoptShared, args, limits));
    return status === 'gone' ? 'expired' : 'released';
  }
}

/** Special arguments: this one for the release scripts, and the next two for `adopt-shared.lua`. */
const NO_CHANNEL = '';
const NEW_TOKEN = '';
const KEEP_EXPIRY = '0';

/** The base of everything that can be acquired from a table. */
export abstract class TablePart<T extends LeaseTable = LeaseTable> extends BaseTarget {
  override readonly shared = true;
  readonly kind: Subject['kind'];
  readonly name: string;
  readonly key: string;

  constructor(
    protected readonly table: T,
    override readonly permits: number,
  ) {
    super();
    this.kind = table.kind;
    this.name = table.name;
    this.key = table.key;
  }

  get channel(): string {
    return this.table.channel;
  }
}

/** The fields of a reply that is a list, or one text with spaces between them. */
export function fieldsOf(raw: unknown): string[] {
  return Array.isArray(raw) ? texts(raw) : String(raw).split(' ');
}

export function parseReply(raw: unknown): AcquireReply | undefined {
  const [status = '', ...rest] = texts(raw);
  return sharedReply(status, rest);
}

/** Splits `holderId:token`. The token is `''` if it is not known. */
export function splitValue(value: string): [holderId: string, token: string] {
  const [holderId, token = ''] = valueParts(value);
  return [holderId, token];
}

/** How many leases one script call returns. */
const PAGE = 1_000;

/**
 * Returns the cursor of the next page, which is the expiry of this page's last lease. An offset would skip
 * leases, because a renewal moves a lease to the end, and the others move up. If a whole page has the same
 * expiry, `(` makes the cursor exclusive, so that the reading advances.
 */
function nextPage(page: readonly (readonly string[])[], from: string): string {
  const last = page.at(-1)?.at(-1) ?? '';
  return last === from ? `(${last}` : last;
}
