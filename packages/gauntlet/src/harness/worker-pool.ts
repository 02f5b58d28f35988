/** The worker processes of a trial: starts, kills, replaces, pauses and resumes them. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Exit, startWorker, type Worker } from '@holdfast/testkit';
import type { ReleasedBuild } from '../builds.ts';
import { derived } from '../random.ts';
import { type ClientKind, clientsFor, type Topology } from '../topology.ts';
import type { Spike, WorkerSettings } from '../worker/settings.ts';

const SCRIPT = new URL('../worker/main.js', import.meta.url);
const START_MS = 120_000;
/** The controls support only this client. */
const CONTROL_CLIENTS = ['ioredis 6'] as const;
/** How long a process may take to exit after it has closed everything. */
const EXIT_MS = 1_000;

/**
 * A control's killed worker restarts only after this delay, so that the others are seen waiting for its lock.
 */
const CONTROL_RESTART_MS = 1_000;

/** The settings that all workers share. */
export type Workload = Omit<WorkerSettings, 'topology' | 'client' | 'file' | 'resource' | 'seed' | 'library'>;

export interface PoolOptions {
  readonly workload: Workload;
  readonly workers: number;
  /** The workers take these in turn. Default: all that support the servers. */
  readonly clients?: readonly ClientKind[] | undefined;
  readonly topologyOf: (worker: number) => Topology;
  readonly folder: string;
  readonly resource: string;
  readonly seed: number;
  readonly env?: (worker: number) => Record<string, string>;
  /** An earlier version of the library, for some of the workers. */
  readonly libraryOf?: ((worker: number) => ReleasedBuild | undefined) | undefined;
  /** True for a broken lock, which may keep its process alive, so the process is killed at the end. */
  readonly isControl: boolean;
}

export class WorkerPool implements AsyncDisposable {
  readonly files: string[] = [];
  /** Worker failures, such as an unexpected exit. */
  readonly faults: string[] = [];
  readonly #options: PoolOptions;
  readonly #workers: Worker[] = [];
  readonly #starting = new Set<Promise<void>>();
  readonly #stopped = new Set<Worker>();
  readonly #dead = new Set<Worker>();
  #ending = false;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  static async start(options: PoolOptions): Promise<WorkerPool> {
    const pool = new WorkerPool(options);
    await Promise.all(Array.from({ length: options.workers }, (_, index) => pool.#launch(index)));
    for (const worker of pool.#workers) worker.send('go');
    return pool;
  }

  get running(): readonly { readonly index: number; readonly pid: number }[] {
    return this.#workers.flatMap((worker, index) =>
      worker.running && !this.#stopped.has(worker) ? [{ index, pid: worker.pid }] : [],
    );
  }

  /** Kills and replaces a worker. Resolves once it has exited, with `false` if it was not running. */
  async kill(pid: number): Promise<boolean> {
    const index = this.#indexOf(pid);
    const worker = this.#workers[index];
    if (worker === undefined || this.#ending) return false;
    this.#dead.add(worker);
    await worker.kill9();
    this.#relaunch(index);
    return true;
  }

  /** Like `kill`, but the worker closes its instance with `drainMs` while its callers are at work. */
  async redeploy(pid: number): Promise<boolean> {
    const index = this.#indexOf(pid);
    const worker = this.#workers[index];
    if (worker === undefined || this.#ending) return false;
    this.#dead.add(worker);
    await this.#end(worker, 'drain');
    this.#relaunch(index);
    return true;
  }

  async stop(pid: number, forMs: number): Promise<boolean> {
    const worker = this.#workers[this.#indexOf(pid)];
    if (worker === undefined || this.#ending) return false;
    this.#stopped.add(worker);
    worker.stop();
    await sleep(forMs);
    worker.cont();
    this.#stopped.delete(worker);
    return true;
  }

  /** Divides a spike among the workers. Resolves when it is over, with `false` if none has completed it. */
  async spike({ perSecond, seed, ...spike }: Spike): Promise<boolean> {
    const workers = this.#workers.filter((worker) => worker.running);
    const parts = await Promise.allSettled(
      workers.map((worker, index) => {
        worker.send({ ...spike, perSecond: perSecond / workers.length, seed: derived(seed, index) });
        return worker.waitFor((message) => message === 'spike over', spike.forMs + this.#exitTimeoutMs);
      }),
    );
    return parts.some(({ status }) => status === 'fulfilled');
  }

  /** The bytes in each worker's heap, after a garbage collection; `NaN` for a worker that has exited. */
  heaps(): Promise<number[]> {
    const heapOf = async (worker: Worker): Promise<number> => {
      worker.send('heap');
      return worker.waitFor<number>((message) => typeof message === 'number', START_MS);
    };
    return Promise.all(this.#workers.map((worker) => heapOf(worker).catch(() => Number.NaN)));
  }

  /** Asks all workers to exit, and waits for them. */
  async end(): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#starting);
    await Promise.all(this.#workers.map((worker) => this.#end(worker, 'end')));
  }

  async #end(worker: Worker, how: 'end' | 'drain'): Promise<void> {
    if (this.#options.isControl) return void (await worker.kill9());
    if (worker.running) worker.send(how);
    const exit = await Promise.race([worker.exited, sleep(this.#exitTimeoutMs, undefined, { ref: false })]);
    if (exit === undefined) this.faults.push(`a worker did not exit: ${worker.stderr}`);
    else if (exit.code !== 0 || worker.stderr !== '') this.faults.push(describeExit(exit, worker.stderr));
    await worker.kill9();
  }

  /** Each of a worker's callers may have just started waiting. */
  get #exitTimeoutMs(): number {
    return this.#options.workload.waitMs + 5_000 + EXIT_MS;
  }

  #indexOf(pid: number): number {
    return this.#workers.findIndex(
      (worker) =>
        worker.running && worker.pid === pid && !this.#stopped.has(worker) && !this.#dead.has(worker),
    );
  }

  #relaunch(index: number): void {
    const pauseMs = this.#options.isControl ? CONTROL_RESTART_MS : 0;
    const starting = sleep(pauseMs)
      .then(() => this.#launch(index))
      .then(() => this.#workers[index]?.send('go'))
      .catch((error) => void this.faults.push(`failed to restart a worker: ${error}`))
      .finally(() => this.#starting.delete(starting));
    this.#starting.add(starting);
  }

  async #launch(index: number): Promise<void> {
    const { workload, topologyOf, folder, resource, seed, env, libraryOf } = this.#options;
    const topology = topologyOf(index);
    const clients =
      workload.subject.kind === 'control'
        ? CONTROL_CLIENTS
        : (this.#options.clients ?? clientsFor(topology, workload.minReplicas));
    const file = join(folder, `worker-${this.files.length}.jsonl`);
    const client = clients[index % clients.length];
    const library = libraryOf?.(index);
    const own = { topology, client, file, resource, library, seed: derived(seed, this.files.length) };
    this.files.push(file);
    const worker = startWorker(SCRIPT, {
      args: [JSON.stringify({ ...workload, ...own })],
      execArgv: ['--expose-gc'],
      ...(env && { env: env(index) }),
    });
    this.#workers[index] = worker;
    worker.exited.then((exit) => this.#onExit(worker, exit));
    await worker
      .waitFor((message) => message === 'ready', START_MS)
      .catch((error: Error) => {
        throw new Error(`a worker using ${client} failed to start: ${error.message}`, { cause: error });
      });
  }

  /** Handles an unrequested exit. Some controls kill their own process, which is then replaced. */
  #onExit(worker: Worker, exit: Exit): void {
    if (this.#ending || this.#dead.has(worker)) return;
    this.#dead.add(worker);
    const index = this.#workers.indexOf(worker);
    if (this.#options.isControl) this.#relaunch(index);
    else this.faults.push(describeExit(exit, worker.stderr));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#workers.map((worker) => worker.kill9()));
  }
}

const describeExit = ({ code, signal }: Exit, stderr: string): string =>
  `a worker exited with ${signal ?? code}: ${stderr}`;
