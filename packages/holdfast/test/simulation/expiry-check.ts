/**
 * Compares each holder's deadline with the expiry on the servers, after every step of a run. Two invariants:
 * the deadline plus the cooldown is never later than the expiry, and user code starts on a lease that was set to
 * its full ttl. Over a quorum, a majority counts, for each slot, and a lease has no slot that it was not told of.
 */
import type { Lease, SemaphoreLease } from '../../src/index.ts';
import type { ModelServer } from './server/model-server.ts';
import type { Owner, VirtualTime } from './virtual-time.ts';

/** Keys expire by whole milliseconds. */
const ROUNDING_MS = 1;

export interface Node {
  readonly server: ModelServer;
  /** The server's clock at virtual time 0. */
  readonly epochMs: number;
}

interface Expiry {
  /** In virtual time. */
  readonly at: number;
  /** The ttl at the time it was set. */
  readonly ttlMs: number;
}

/** A lease, or what a drop-in says about one. A drop-in does not say which slots its permits have. */
type Promised = Pick<Lease, 'name' | 'holderId' | 'fencingToken' | 'remainingMs'> &
  Partial<Pick<SemaphoreLease, 'permits' | 'slots'>>;

interface Watched {
  readonly lease: Promised;
  readonly owner: Owner;
  readonly cooldownMs: number;
  /** True once an operator has force-released the lease. */
  readonly isForced: () => boolean;
}

export class ExpiryCheck {
  readonly violations: string[] = [];
  private readonly deadlines = new Map<Watched, number>();
  /** For each node, by `name holderId` or `name holderId slot`. */
  private expiries: ReadonlyMap<string, Expiry>[] = [];

  constructor(
    private readonly time: VirtualTime,
    private readonly nodes: readonly Node[],
    /** The resolution of the servers' TIME. A holder cannot date a hand-off more precisely than that. */
    private readonly clockStepMs = 0,
  ) {}

  /** Called when user code starts. Returns the function to call before the release. */
  watch(watched: Watched, ttlMs: number): () => void {
    const { lease } = watched;
    const remainingMs = lease.remainingMs();
    const setMs = this.atMajority(lease, 'ttlMs') - watched.cooldownMs;
    if (remainingMs > 0 && setMs < ttlMs - ROUNDING_MS && !watched.isForced())
      this.report(lease, `started on a lease of ${setMs} ms instead of ${ttlMs}`);
    this.deadlines.set(watched, this.time.now + remainingMs);
    return () => this.deadlines.delete(watched);
  }

  /** The leases that a majority of the nodes still has. */
  taken(): string[] {
    this.afterStep();
    const ids = new Set(this.expiries.flatMap((node) => [...node.keys()]));
    return [...ids].filter((id) => this.median(id, 'at') > this.time.now);
  }

  afterStep(): void {
    const { time } = this;
    this.expiries = this.nodes.map((node, i) => this.read(node, this.expiries[i]));
    for (const [watched, before] of this.deadlines) {
      const { lease, owner } = watched;
      const runs = !owner.isDead && owner.pausedUntil < time.now;
      const deadline = runs ? time.now + time.as(owner, () => lease.remainingMs()) : before;
      this.deadlines.set(watched, deadline);
      const problem = deadline > time.now && !watched.isForced() && this.problemOf(watched, deadline);
      if (!problem) continue;
      this.report(lease, problem);
      this.deadlines.delete(watched);
    }
  }

  private problemOf({ lease, cooldownMs }: Watched, deadline: number): string | undefined {
    const expiry = this.atMajority(lease, 'at') - cooldownMs;
    if (deadline > expiry + this.clockStepMs)
      return `has the deadline ${deadline}, later than the server's ${expiry}`;
    if (this.nodes.length === 1 || lease.slots === undefined) return undefined;
    const kept = this.slotIdsOf(lease).filter((id) => this.median(id, 'at') > this.time.now);
    if (kept.length <= lease.slots.length) return undefined;
    return `was told the slots ${lease.slots.map(({ slot }) => slot)}, and has ${kept.length} on a majority`;
  }

  private report({ name, fencingToken }: Promised, what: string): void {
    this.violations.push(`at ${this.time.now}, ${name} ${fencingToken} ${what}`);
  }

  /** The greatest value that a majority of the nodes reaches; 0 if no majority has the lease. */
  private atMajority(lease: Watched['lease'], field: keyof Expiry): number {
    const id = idOf(lease);
    const { permits, slots } = lease;
    if (this.nodes.length === 1 || permits === undefined) return this.median(id, field);
    if (slots !== undefined) return Math.min(...slots.map(({ slot }) => this.median(`${id} ${slot}`, field)));
    const values = this.slotIdsOf(lease).map((one) => this.median(one, field));
    return values.sort((a, b) => b - a)[permits - 1] ?? 0;
  }

  /** The slots that any node has for the lease. */
  private slotIdsOf(lease: Promised): string[] {
    const id = idOf(lease);
    return [
      ...new Set(this.expiries.flatMap((node) => [...node.keys()].filter((one) => one.startsWith(id)))),
    ];
  }

  private median(id: string, field: keyof Expiry): number {
    const values = this.expiries.map((node) => node.get(id)?.[field] ?? 0).sort((a, b) => b - a);
    return values[Math.floor(values.length / 2)] ?? 0;
  }

  private read({ server, epochMs }: Node, before?: ReadonlyMap<string, Expiry>): Map<string, Expiry> {
    const expiries = new Map<string, Expiry>();
    for (const name of server.keys().filter((key) => !/^(holdfast:|data)/.test(key)))
      for (const [holder, endsMs] of leasesIn(server, name)) {
        const id = `${name} ${holder}`;
        const at = endsMs - epochMs;
        const known = before?.get(id);
        expiries.set(id, known?.at === at ? known : { at, ttlMs: at - this.time.now });
      }
    return expiries;
  }
}

const idOf = ({ name, holderId }: Promised): string => `${name} ${withoutToken(holderId)}`;

const withoutToken = (value: string): string => value.replace(/:\d+$/, '');

/**
 * Decodes the key of a lock (string), of slots at a quorum node (hash), or of a semaphore or read-write lock
 * (sorted set).
 */
function* leasesIn(server: ModelServer, name: string): Iterable<[holder: string, endsMs: number]> {
  const { value, endsMs = 0 } = server.peek(name) ?? {};
  if (typeof value === 'string') yield [withoutToken(value), endsMs + ROUNDING_MS];
  else if (value instanceof Map) {
    for (const [slot, text] of value) {
      const [, holderId, token, endsUs] = /^(\S+):(\d+) (\d+)$/.exec(text) ?? [];
      const owner = token === '0' ? `reserved for ${holderId}` : holderId;
      if (owner !== undefined) yield [`${owner} ${slot}`, Number(endsUs) / 1000];
    }
  } else {
    const reply = server.call('ZRANGE', name, '0', '-1', 'WITHSCORES') as string[];
    for (const [i, member] of reply.entries())
      if (member.startsWith('hf1-')) yield [member.replace(/ .*/, ''), Number(reply[i + 1]) / 1000];
  }
}
