/** The workers of the stress test, each with its own proxy to each node. They are killed, paused and partitioned while they hold a lock. */
import { join } from 'node:path';
import {
  eventually,
  startProxy,
  startWorker,
  type TcpProxy,
  type Worker,
} from '../../../../testkit/src/index.ts';
import type { FencedResource, Shown } from '../../suites/stress/resource.ts';

const SCRIPT = new URL('../workers/contender.mjs', import.meta.url);
/** Every Nth lease triggers a fault, starting with the first. */
const FAULT_EVERY = 12;
/** Each round of faults is a shuffle of these, so that every run has every kind. */
const ROUND = ['kill', 'stop', 'cut', 'cut', 'cut'] as const;

export interface WorkerPoolOptions {
  readonly ports: readonly number[];
  readonly processes: number;
  readonly names: readonly string[];
  /** For the histories. */
  readonly folder: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly faults: boolean;
  /** Uses the broken control lock, which settles for one vote. */
  readonly control: boolean;
}

interface Member {
  readonly proxies: readonly TcpProxy[];
  worker: Worker;
  stopped: boolean;
}

export class WorkerPool implements AsyncDisposable {
  readonly files: string[] = [];
  readonly inflicted = { kill: 0, stop: 0, cut: 0 };
  readonly faults: string[] = [];
  #entered = 0;
  #left: (typeof ROUND)[number][] = [];
  #ending = false;
  readonly #options: WorkerPoolOptions;
  readonly #resource: FencedResource;
  readonly #members: Member[] = [];

  private constructor(options: WorkerPoolOptions, resource: FencedResource) {
    this.#options = options;
    this.#resource = resource;
  }

  static async start(options: WorkerPoolOptions, resource: FencedResource): Promise<WorkerPool> {
    const pool = new WorkerPool(options, resource);
    for (let i = 0; i < options.processes; i++) {
      const proxies = await Promise.all(options.ports.map((port) => startProxy({ port })));
      pool.#members.push({ proxies, worker: pool.#launch(proxies), stopped: false });
    }
    for (const member of pool.#members) void pool.#listen(member, member.worker);
    return pool;
  }

  /** Resolves when the resource has seen that many leases. */
  async until(grants: number, withinMs: number): Promise<void> {
    await eventually(() => this.#entered >= grants, { withinMs, what: `${grants} grants` });
  }

  /** Stops the workers gracefully. */
  async end(): Promise<void> {
    this.#ending = true;
    for (const member of this.#members) {
      this.#heal(member);
      if (member.stopped) this.#continue(member);
      member.worker.send('end');
    }
    for (const { worker } of this.#members) {
      await eventually(() => !worker.running, { withinMs: 15_000, what: 'a process ends by itself' });
      const { code } = await worker.exited;
      if (code !== 0 || worker.stderr !== '') this.faults.push(`ended with ${code}: ${worker.stderr}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#members.map(({ worker }) => worker.kill9()));
    await Promise.all(this.#members.flatMap(({ proxies }) => proxies.map((proxy) => proxy.shutdown())));
  }

  #launch(proxies: readonly TcpProxy[]): Worker {
    const { folder, names, ttlMs, waitMs, control } = this.#options;
    const file = join(folder, `${this.files.length}.jsonl`);
    this.files.push(file);
    const ports = proxies.map(({ port }) => port);
    // Warnings go to the journal, which knows the expected ones; anything on stderr is a fault.
    return startWorker(SCRIPT, {
      execArgv: ['--no-warnings'],
      args: [JSON.stringify({ ports, file, names, ttlMs, waitMs, control })],
    });
  }

  async #listen(member: Member, worker: Worker): Promise<void> {
    for await (const message of worker.messages as AsyncIterable<Shown & { readonly n: number }>) {
      this.#resource.take(message);
      if (message.what === 'enter' && this.#entered++ % FAULT_EVERY === 0) this.#injectFault(member);
      // A paused worker reads this later, still believing that it holds the lock.
      if (worker.running) worker.send({ n: message.n });
    }
  }

  /** The worker holds the lock, since it is waiting for the resource's reply. */
  #injectFault(member: Member): void {
    if (!this.#options.faults || this.#ending || member.stopped) return;
    if (this.#left.length === 0) this.#left = [...ROUND];
    const [fault = 'cut'] = this.#left.splice(Math.floor(Math.random() * this.#left.length), 1);
    this.inflicted[fault]++;
    if (fault === 'kill') {
      void member.worker.kill9();
      member.worker = this.#launch(member.proxies);
      void this.#listen(member, member.worker);
    } else if (fault === 'stop') {
      member.stopped = true;
      member.worker.stop();
      setTimeout(() => this.#continue(member), this.#options.ttlMs * (1.1 + Math.random() / 2));
    } else {
      this.#cut(member);
    }
  }

  /** From one node, two or all, in any direction, for up to twice the ttl. */
  #cut(member: Member): void {
    const any = <T>(list: readonly T[]) => list[Math.floor(Math.random() * list.length)] as T;
    const certain = any(member.proxies);
    for (const proxy of member.proxies) {
      if (proxy === certain || Math.random() < 0.25)
        proxy.silence(any(['up', 'down', 'both']), any(['hold', 'drop']));
    }
    setTimeout(() => this.#heal(member), Math.random() * 2 * this.#options.ttlMs);
  }

  #heal({ proxies }: Member): void {
    for (const proxy of proxies) {
      const { droppedUpBytes, droppedDownBytes } = proxy.stats;
      proxy.heal();
      // A connection that has dropped bytes never recovers.
      if (droppedUpBytes + droppedDownBytes > 0) proxy.cut();
    }
  }

  #continue(member: Member): void {
    member.stopped = false;
    member.worker.cont();
  }
}
