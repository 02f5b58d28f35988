/**
 * Faults that only a quorum can have. Each needs several things to coincide, which independent faults almost never
 * do. So they come in episodes, whose nodes, victims and lengths are random, and the holders work through them.
 */
import type { Connection } from './connection.ts';
import type { ModelServer } from './server/model-server.ts';
import type { Owner, VirtualTime } from './virtual-time.ts';

/** A process, with one connection for each server. */
export interface Victim extends Owner {
  readonly connections: readonly Connection[];
}

export interface FaultStage {
  readonly time: VirtualTime;
  readonly random: () => number;
  readonly servers: readonly ModelServer[];
  readonly processes: readonly Victim[];
  readonly ttlMs: number;
  /** No episode begins after this time. */
  readonly busyMs: number;
  /** How many callers hold something now. */
  holders(): number;
  /** An operator sets the semaphore's limit. */
  setLimit(limit: number): void;
  log(text: () => string): void;
}

/** The time for the commands of an episode to time out, and for the clients to reconnect. */
const RECOVERY_MS = 2_000;
/**
 * A client that is misrouted for good costs its process a node, so a lease's fate may stay unknown. Callers that retry
 * without end then keep a vote alive, and may block the name. So even that mix-up ends, long after most runs.
 */
const MEND_ALL_AT = 30_000;
/** A waiter asks the nodes about this often. */
const POLL_MS = 1_000;

export abstract class QuorumFault {
  /** Whether the clients are pools, in which one request can be late by itself. */
  static readonly needsPools: boolean = false;
  /** Whether a holder may be told of a loss although a majority still has its lease. */
  readonly hidesLeases: boolean = false;
  /** When the last episode ends, apart from those that last for good. */
  protected endsAt = 0;

  constructor(protected readonly stage: FaultStage) {}

  /** Whether an episode is going on, or may still begin. */
  get isActive(): boolean {
    return this.stage.time.now < this.recoveredAt - RECOVERY_MS;
  }

  /** From this time on, the name has to serve every process again. */
  get recoveredAt(): number {
    return Math.max(this.stage.busyMs, this.endsAt) + RECOVERY_MS;
  }

  /** Whether a call of this process may fail now. */
  affects(_process?: Victim): boolean {
    return this.stage.time.now < this.recoveredAt;
  }

  begin(): void {}

  /** Called when a caller asks for that many permits. Returns the function to call when its wait has ended. */
  asking(_permits: number): () => void {
    return () => {};
  }

  granted(_process: Victim): void {}

  releasing(_process: Victim, _holderId: string): void {}

  /** For how long a holder works; `undefined` leaves that to the workload. */
  abstract workMs(process: Victim, slots: readonly number[]): number | undefined;

  protected get majority(): number {
    return (this.stage.servers.length >> 1) + 1;
  }

  protected between(least: number, most: number): number {
    return least + this.stage.random() * (most - least);
  }

  /** An integer from 1 to `most`. */
  protected upTo(most: number): number {
    return 1 + Math.floor(this.stage.random() * most);
  }

  protected shuffled<T>(all: Iterable<T>): T[] {
    const ranked = [...all].map((one) => ({ one, rank: this.stage.random() }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ one }) => one);
  }

  protected at(at: number, run: () => void): void {
    this.stage.time.at(at, 'check', undefined, run);
  }

  protected log(process: Victim, text: string): void {
    this.stage.log(() => `* process ${this.stage.processes.indexOf(process)}: ${text}`);
  }

  protected cut(process: Victim, nodes: readonly number[], ms: number): void {
    this.log(process, `cannot reach the nodes ${nodes} for ${ms} ms`);
    this.endsAt = Math.max(this.endsAt, this.stage.time.now + ms);
    for (const node of nodes) {
      const connection = process.connections[node] as Connection;
      if (this.stage.random() < 0.5) connection.cut(ms);
      else connection.goOffline(ms);
      connection.cutSubscribers(ms);
    }
  }
}

/** The address of a node leads to another node, as after a change of DNS, or through a load balancer. */
abstract class MixUp extends QuorumFault {
  /** Until when each process has a mix-up. */
  private readonly until = new Map<Victim, number>();
  /** The process that has a mix-up for good, and the function that would mend it. */
  protected forGood: { readonly process: Victim; readonly mend: () => void } | undefined;

  protected leftMs(process: Victim): number {
    return Math.max(0, (this.until.get(process) ?? 0) - this.stage.time.now);
  }

  protected isMixedUp(process: Victim): boolean {
    return this.leftMs(process) > 0 || this.forGood?.process === process;
  }

  /**
   * Leads some of the process's connections to one node, so that fewer nodes than a majority can pass for one.
   * Returns that node, and the nodes that such a false majority does without.
   */
  protected mixUp(process: Victim, what: readonly ('client' | 'subscribers')[], ms: number) {
    const { time, random, servers } = this.stage;
    const [target = 0, ...others] = this.shuffled(servers.keys());
    const led = others.slice(0, this.upTo(this.majority - 1));
    const lead = (to?: number) => {
      for (const node of led)
        for (const one of what) process.connections[node]?.lead(one, servers[to ?? node] as ModelServer);
    };
    const isForGood = random() < 0.2 && this.forGood === undefined;
    this.log(process, `${what} of ${led} led to node ${target} for ${isForGood ? 'good' : `${ms} ms`}`);
    lead(target);
    this.until.set(process, time.now + ms);
    this.endsAt = Math.max(this.endsAt, time.now + ms);
    if (isForGood) this.forGood = { process, mend: lead };
    else this.at(time.now + ms, lead);
    return { target, spare: others.slice(this.majority - 1) };
  }
}

/** A process hears one node several times. That node may lack the holder's vote, or get a release first. */
class MisroutedSubscribers extends MixUp {
  /** The node that each process has last heard several times. */
  private readonly targets = new Map<Victim, number>();

  override begin(): void {
    const { processes, busyMs, random } = this.stage;
    for (const process of processes)
      this.at(random() < 0.5 ? 0 : (random() * busyMs) / 2, () => this.strike(process));
  }

  override releasing(process: Victim): void {
    const { time, random, busyMs } = this.stage;
    const target = this.shuffled(this.targets).find(([one]) => this.isMixedUp(one))?.[1];
    if (target === undefined || time.now > busyMs || random() < 0.5) return;
    this.log(process, `reaches node ${target} first`);
    for (const [node, one] of process.connections.entries()) if (node !== target) one.silence(random() * 30);
  }

  /** Longer holds make more callers wait. */
  override workMs(): number | undefined {
    return this.stage.random() < 0.7 ? this.between(30, 150) : undefined;
  }

  private strike(process: Victim): void {
    const { processes, random, busyMs } = this.stage;
    const ms = this.between(0.3, 1) * busyMs;
    const { target } = this.mixUp(process, ['subscribers'], ms);
    this.targets.set(process, target);
    for (const other of processes) if (other !== process && random() < 0.3) this.cut(other, [target], ms);
  }
}

/** A process renews or adopts on one node several times, and may be cut off from the nodes that it then spares. */
class MisroutedClients extends MixUp {
  override readonly hidesLeases = true;

  override affects(process?: Victim): boolean {
    return super.affects() || (process !== undefined && process === this.forGood?.process);
  }

  override begin(): void {
    const { processes, busyMs, random } = this.stage;
    this.at(MEND_ALL_AT, () => this.forGood?.mend());
    for (const process of processes)
      if (random() < 0.3) this.at(random() < 0.3 ? 0 : random() * busyMs, () => this.strike(process));
  }

  override granted(process: Victim): void {
    const { time, busyMs, random } = this.stage;
    if (time.now < busyMs && random() < 0.5) this.strike(process);
  }

  override workMs(process: Victim): number | undefined {
    return (this.stage.random() < 0.7 && this.leftMs(process)) || undefined;
  }

  private strike(process: Victim): void {
    const { random, ttlMs } = this.stage;
    if (this.isMixedUp(process)) return;
    const ms = (random() < 0.3 ? this.between(0, 0.5) : this.between(1.5, 4)) * ttlMs;
    const { spare } = this.mixUp(process, random() < 0.5 ? ['client'] : ['client', 'subscribers'], ms);
    if (random() < 0.75) this.cut(process, spare, ms);
  }
}

/** Consecutive releases are each late on other nodes, so that the nodes differ on which slots are free. */
class LateReleases extends QuorumFault {
  static override readonly needsPools = true;
  /** The nodes on which each of the next releases is late. Each group is a minority. */
  private groups: number[][] = [];
  /** The callers that wait, in the order of their calls. */
  private readonly waiting = new Set<{ readonly permits: number }>();

  override asking(permits: number): () => void {
    const caller = { permits };
    this.waiting.add(caller);
    return () => this.waiting.delete(caller);
  }

  /** Longer holds fill the semaphore. */
  override workMs(): number | undefined {
    return this.stage.random() < 0.95 ? this.between(120, 200) : undefined;
  }

  override releasing(process: Victim, holderId: string): void {
    const { time, random, busyMs, servers, holders } = this.stage;
    if (time.now >= this.endsAt) {
      // The nodes can differ most if a heavy caller is next, and gets its slots from many holders.
      const [next] = this.waiting;
      const isPromising = next !== undefined && next.permits > 1 && holders() >= next.permits;
      if (time.now > busyMs || (!isPromising && random() > 0.03)) return;
      const nodes = this.shuffled(servers.keys());
      const count = random() < 0.9 ? 3 : nodes.length;
      this.groups = Array.from({ length: count }, (_, group) => nodes.filter((_, i) => i % count === group));
      this.endsAt = time.now + this.between(250, 400);
    }
    for (const node of this.groups.pop() ?? []) {
      const ms = this.between(0.7, 1) * (this.endsAt - time.now);
      this.log(process, `the release of ${holderId} is ${ms} ms late on node ${node}`);
      process.connections[node]?.holdUp(holderId, ms);
    }
  }
}

/**
 * A process loses one minority of the nodes after another, mostly for longer than its votes last there. Its
 * renewals restore the votes in between, while an operator lowers the limit.
 */
class CutsInTurn extends QuorumFault {
  /** One holder becomes the victim, usually of a slot that the limit will exclude. */
  override workMs(process: Victim, slots: readonly number[]): number | undefined {
    const { time, random, busyMs, ttlMs, servers, setLimit } = this.stage;
    const chance = slots.length === 1 && slots[0] !== 0 ? 0.3 : 0.02;
    if (this.endsAt > 0 || time.now > busyMs || random() > chance) return undefined;
    const nodes = this.shuffled(servers.keys());
    let at = time.now;
    for (let turns = 1 + this.upTo(2); turns > 0; turns--) {
      const minority = nodes.splice(0, random() < 0.9 ? this.majority - 1 : 1);
      nodes.push(...minority);
      const ms = this.between(1.5, 2) * ttlMs + (random() < 0.9 ? POLL_MS : 0);
      this.at(at, () => this.cut(process, minority, ms));
      at += ms + this.between(0.5, 1) * ttlMs;
    }
    this.endsAt = at;
    if (random() < 0.5) this.at(time.now + this.between(0, 0.3) * ttlMs, () => setLimit(2));
    this.at(time.now + this.between(0.3, 1) * ttlMs, () => setLimit(1));
    return at - time.now;
  }
}

/**
 * Releases cross, so that the waiters move stray votes. Those moves are late, are overtaken by their waiter's later
 * requests, and run again. Votes are late too, which leaves leases with a bare majority, and the limit may fall.
 */
class LateMoves extends QuorumFault {
  static override readonly needsPools = true;

  override begin(): void {
    const { processes, random, busyMs, setLimit } = this.stage;
    for (const connection of processes.flatMap(({ connections }) => connections))
      connection.arrivalsOf = (script) => (this.isActive ? this.arrivalsOf(script) : undefined);
    if (random() < 0.3) this.at(this.between(0.3, 1) * busyMs, () => setLimit(3));
  }

  /** Short holds end close together. Some last until their renewal. */
  override workMs(): number {
    const { random, ttlMs } = this.stage;
    return random() < 0.03 ? this.between(0.3, 0.6) * ttlMs : this.between(30, 60);
  }

  private arrivalsOf(script: string | undefined): readonly number[] | undefined {
    const { random } = this.stage;
    if (script === 'slotsRelease') return [random() * 40];
    if (script === 'slotsVote') return [random() < 0.3 ? random() * 60 : 0];
    if (script !== 'slotsMove') return undefined;
    const copies = Array.from({ length: 10 }, () => random() * 300);
    return [random() < 0.5 ? random() * 100 : 0, ...copies];
  }
}

export const QUORUM_FAULTS = {
  'subscribers are led to other nodes': MisroutedSubscribers,
  'clients are led to other nodes': MisroutedClients,
  'releases are late on different nodes': LateReleases,
  'links are cut in turn while the limit falls': CutsInTurn,
  'moves are late, repeated and overtaken': LateMoves,
};

export type QuorumFaultName = keyof typeof QUORUM_FAULTS;
