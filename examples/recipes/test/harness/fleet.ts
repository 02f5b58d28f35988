/**
 * A Redis server and three processes of a service that uses a recipe.
 *
 * A service is a file in `../services`. Its default export gets `{ holdfast, redis, stopping, work, record,
 * replica }` from host.js, and returns the functions that a test can `call`. It passes
 * `(signal) => work(job, plan, signal)` to the recipe, and the test reads the outcome from `fleet.journal`.
 * If one of the functions is named `finishRequests`, a shutdown awaits it before it closes the instance.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import {
  closedPort,
  eventually,
  type HistoryEvent,
  type RedisProcess,
  startServer,
  startWorker,
} from '../../../../packages/testkit/src/index.ts';
import { Journal, type Run } from './journal.ts';
import { linkInto, type OnDemand } from './on-demand.ts';
import { Replica } from './replica.ts';
import { type Constants, setConstants, stage } from './stage.ts';

/** What `work` does. By default it succeeds at once. */
export interface Plan {
  ms?: number;
  /** Runs until `replica.open()` is called with this name. With a name that nobody opens, it hangs. */
  until?: string;
  /** Then throws an error with this message. */
  throws?: string;
  ignoresSignal?: boolean;
}

export interface FleetOptions {
  /** For `new Holdfast`. Pass `SHORT_TTL` if the test waits for a lease to expire. */
  options?: object;
  constants?: Constants;
  onDemand?: OnDemand;
  env?: Record<string, string>;
}

/** Long enough for a busy machine, and shorter than the default of 10 s. */
export const SHORT_TTL = { ttlMs: 3_000 };

export async function startFleet(service: string, options: FleetOptions = {}): Promise<Fleet> {
  const fleet = new Fleet(service, options, await startServer(), stage(options.constants ?? {}));
  try {
    if (options.onDemand) await linkInto(fleet.folder, options.onDemand);
    fleet.replicas = await Promise.all([fleet.start(), fleet.start(), fleet.start()]);
    return fleet;
  } catch (error) {
    await fleet[Symbol.asyncDispose]();
    throw error;
  }
}

class Fleet implements AsyncDisposable {
  readonly journal: Journal;
  /** The current processes. A rolling restart replaces them. */
  replicas!: [Replica, Replica, Replica];
  readonly #all: Replica[] = [];

  constructor(
    private readonly service: string,
    private readonly options: FleetOptions,
    readonly server: RedisProcess,
    readonly folder: string,
  ) {
    this.journal = new Journal(folder);
  }

  /** Starts one more process. */
  async start(): Promise<Replica> {
    const { service, journal, server } = this;
    const { options, env } = this.options;
    const name = `replica${this.#all.length + 1}`;
    const settings = { service, replica: name, journal: journal.add(name), url: server.url, options };
    const worker = startWorker(join(this.folder, 'test/harness/host.js'), {
      args: [JSON.stringify(settings)],
      env: { REDIS_URL: server.url, ...env },
    });
    const replica = new Replica(name, worker, journal);
    this.#all.push(replica);
    await worker.waitFor((message) => message === 'ready');
    return replica;
  }

  /** The process of a run or an event. */
  replicaOf({ replica }: Run | HistoryEvent): Replica {
    const found = this.#all.find(({ name }) => name === replica);
    if (!found) throw new Error(`there is no replica ${replica}`);
    return found;
  }

  /**
   * Replaces each process in turn, as a deployment does: the new one starts, `replicas` points to it, and the
   * old one gets SIGTERM. That has to exit by itself, with code 0 and nothing on stderr.
   */
  async rollingRestart(onStart: (replica: Replica) => unknown = () => {}): Promise<void> {
    for (const [i, old] of this.replicas.entries()) {
      const fresh = await this.start();
      this.replicas[i] = fresh;
      await onStart(fresh);
      await old.terminate();
      expect({ ...(await old.exited), stderr: old.worker.stderr }).toEqual({
        code: 0,
        signal: null,
        stderr: '',
      });
    }
  }

  /** Edits the recipe, and rolls the change out. Redis keeps its data. */
  deploy(constants: Constants): Promise<void> {
    setConstants(this.folder, constants);
    return this.rollingRestart();
  }

  /** Waits until `count` callers are in the server's `queue` of a lock, or the `waiters` of a semaphore. */
  async queued(name: string, count: number, queue: 'queue' | 'waiters' = 'queue'): Promise<void> {
    const length = () => this.server.command('ZCARD', `lock:holdfast:{lock:${name}}:${queue}:`);
    await eventually(async () => Number(await length()) >= count, { what: `${count} waiters for ${name}` });
  }

  /**
   * Makes the server refuse writes, as a demoted primary or a full one does, or stop replying. It keeps its
   * data. Resolves with a function that ends the fault.
   */
  async fault(kind: Fault): Promise<() => Promise<unknown>> {
    const { server } = this;
    switch (kind) {
      case 'READONLY':
        await server.command('REPLICAOF', '127.0.0.1', await closedPort());
        return () => server.command('REPLICAOF', 'NO', 'ONE');
      case 'OOM':
        await server.command('CONFIG', 'SET', 'maxmemory', 1);
        return () => server.command('CONFIG', 'SET', 'maxmemory', 0);
      case 'an outage':
        server.stop();
        return async () => server.cont();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((replica) => replica.kill()));
    await this.server.shutdown();
    rmSync(this.folder, { recursive: true });
  }
}

type Fault = 'READONLY' | 'OOM' | 'an outage';

export type { Fleet };
