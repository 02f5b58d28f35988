/** Processes that offer one name more callers than it can serve, over a link with a steady delay. */
import type { Holdfast } from '../../src/index.ts';
import { Connection } from './connection.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';
import type { Owner, VirtualTime } from './virtual-time.ts';
import { EPOCH_MS, type Library } from './world.ts';

export type Patience = { readonly waitMs: number; readonly signal?: AbortSignal };
export type Call = (holdfast: Holdfast, work: () => Promise<void>, patience: Patience) => Promise<unknown>;

export interface Setup {
  readonly call: Call;
  readonly roundTripMs: number;
  readonly holdMs: number;
  readonly servers?: number;
  /** Each process is busy for half of the time, for up to this long at once. */
  readonly stallMs?: number;
  /** One packet in fifty is delayed by up to this long, together with those behind it. */
  readonly jitterMs?: number;
  /** How long the server needs for each command. */
  readonly commandMs?: number;
}

/** What one caller does, where that differs from the setup. */
export interface Job extends Patience, Partial<Pick<Setup, 'call' | 'holdMs'>> {
  /** Its work stops unfinished this long after its call. */
  readonly deadlineMs?: number;
}

export interface Caller {
  readonly calledAt: number;
  readonly process: Process;
  servedAt?: number;
  finishedAt?: number;
  settledAt?: number;
  error?: Error;
}

interface Process extends Owner {
  readonly holdfast: Holdfast;
  readonly clients: readonly Connection[];
}

export const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
const FOREVER = { waitMs: 600_000 };

export class Spike {
  readonly callers: Caller[] = [];
  readonly servers: readonly ModelServer[];
  readonly processes: readonly Process[];
  mostHolders = 0;
  private holders = 0;

  private constructor(
    readonly time: VirtualTime,
    readonly random: () => number,
    private readonly networkRandom: () => number,
    libraries: readonly Library[],
    private readonly setup: Setup,
  ) {
    this.servers = Array.from(
      { length: setup.servers ?? 1 },
      () => new ModelServer(() => EPOCH_MS + time.now),
    );
    const jitterMs = () => (setup.jitterMs && networkRandom() < 0.02 ? setup.jitterMs * networkRandom() : 0);
    const delayMs = () => (setup.roundTripMs / 2) * (0.9 + 0.2 * networkRandom()) + jitterMs();
    let busyUntil = 0;
    const serve = (run: () => void) => {
      if (setup.commandMs === undefined) return run();
      busyUntil = Math.max(busyUntil, time.now) + setup.commandMs;
      time.at(busyUntil, 'arrival', undefined, run);
    };
    this.processes = libraries.map(({ Holdfast }) => {
      const owner = { pausedUntil: 0, isDead: false };
      const clients = this.servers.map(
        (server) =>
          new Connection({ time, server, random: networkRandom, delayMs, serve, log: () => {} }, owner, true),
      );
      const client = clients.length === 1 ? clients[0] : clients;
      return Object.assign(owner, {
        clients,
        holdfast: time.as(owner, () => new Holdfast(client as object, { prefix: false })),
      });
    });
  }

  /** Plays a scenario with connected processes, and closes them afterwards. */
  static play<T>(
    seed: number,
    libraries: readonly Library[],
    setup: Setup,
    scenario: (spike: Spike) => Promise<T>,
  ): Promise<T> {
    return play(seed, async ({ time, random, networkRandom }) => {
      const spike = new Spike(time, random, networkRandom, libraries, setup);
      let isOver = false;
      try {
        await spike.closedLoop(300);
        for (const one of spike.processes) spike.stall(one, () => isOver);
        return await scenario(spike);
      } finally {
        await Promise.all(spike.processes.map((one) => time.as(one, () => one.holdfast.close())));
        isOver = true;
      }
    });
  }

  /** Resolves when the call has settled. */
  async call(job: Job = FOREVER, process = this.anyProcess()): Promise<Caller> {
    const { time, setup } = this;
    const { call = setup.call, holdMs = setup.holdMs, deadlineMs = Infinity, ...patience } = job;
    const caller: Caller = { calledAt: time.now, process };
    this.callers.push(caller);
    const work = async () => {
      caller.servedAt = time.now;
      this.mostHolders = Math.max(this.mostHolders, ++this.holders);
      const leftMs = caller.calledAt + deadlineMs - time.now;
      if (holdMs > 0) await pause(Math.min(holdMs, leftMs + 1));
      if (holdMs <= leftMs) caller.finishedAt = time.now;
      this.holders--;
    };
    await time
      .as(process, () => call(process.holdfast, work, patience))
      .catch((error: Error) => {
        caller.error = error;
      });
    caller.settledAt = time.now;
    return caller;
  }

  /** The capacity: calls a second that two workers in each process get. */
  async closedLoop(ms: number): Promise<number> {
    // It begins with the first grant, since a quorum may take a while to decide between the first callers.
    let from = Infinity;
    const worker = async (process: Process) => {
      while (this.time.now < from + ms) {
        const { servedAt = Infinity } = await this.call(FOREVER, process);
        from = Math.min(from, servedAt);
      }
    };
    await Promise.all([...this.processes, ...this.processes].map(worker));
    return this.servedPerSecond(from + ms / 5, from + ms);
  }

  /** Callers arrive at random, whatever happens to the earlier ones. Resolves when all have settled. */
  async openLoop(perSecond: number, ms: number, job: () => Job): Promise<Caller[]> {
    const { time } = this;
    const calls: Promise<Caller>[] = [];
    const until = time.now + ms;
    for (let at = time.now; at < until; at += (-Math.log(1 - this.random()) * 1000) / perSecond)
      calls.push(new Promise((resolve) => time.at(at, 'check', undefined, () => resolve(this.call(job())))));
    return await Promise.all(calls);
  }

  /** A caller that gives up by a signal, whose time the library cannot know. */
  abortsAfter(ms: number, reason?: unknown): Patience {
    const controller = new AbortController();
    this.time.at(this.time.now + ms, 'timer', undefined, () =>
      this.time.as(OUTSIDE, () => controller.abort(reason)),
    );
    return { ...FOREVER, signal: controller.signal };
  }

  servedPerSecond(from: number, until: number): number {
    const served = this.callers.filter(({ servedAt = -1 }) => servedAt >= from && servedAt < until);
    return (served.length * 1000) / (until - from);
  }

  /** The work that was finished in that time, and the median wait of its callers. */
  finished(from: number, until: number, callers = this.callers): { perSecond: number; waitMs: number } {
    const waits = callers
      .filter(({ finishedAt = -1 }) => finishedAt >= from && finishedAt < until)
      .map(({ calledAt, servedAt }) => (servedAt as number) - calledAt)
      .sort((a, b) => a - b);
    return {
      perSecond: (waits.length * 1000) / (until - from),
      waitMs: waits[waits.length >> 1] ?? Infinity,
    };
  }

  /** The keys of queues and offers. */
  get queueKeys(): string[] {
    return this.servers
      .flatMap((one) => one.keys())
      .filter((key) => /:(queue|waiters|turns|offers):/.test(key));
  }

  private stall(process: Process, isOver: () => boolean): void {
    const { time, networkRandom, setup } = this;
    if (setup.stallMs === undefined || isOver()) return;
    process.pausedUntil = time.now + networkRandom() * setup.stallMs;
    const nextAt = process.pausedUntil + networkRandom() * setup.stallMs;
    time.at(nextAt, 'check', undefined, () => this.stall(process, isOver));
  }

  private anyProcess(): Process {
    return this.processes[Math.floor(this.random() * this.processes.length)] as Process;
  }
}

const OUTSIDE: Owner = { pausedUntil: 0, isDead: false };
