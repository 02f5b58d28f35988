/** A queue on a server of its own, with workers in this process, and a record of what their handlers did. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Job, type JobsOptions, Queue, type QueueOptions, Worker, type WorkerOptions } from 'bullmq';
import { Redis } from 'ioredis';
import { aborted, eventually, type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import {
  Holdfast,
  type Lease,
  type LeaseSet,
  type Lock,
  type LockSet,
  type Semaphore,
} from '../../../src/index.ts';
import { locked } from '../../../src/integrations/bullmq/index.ts';
import { PATIENT } from '../../suites/timeouts.ts';

export interface Data {
  /** Of its lock, or of its semaphore if it has a `limit`. */
  name: string;
  limit?: number;
  /** The limit of the semaphore `total`, which it then needs too. */
  total?: number;
  /** The job runs until this gate is opened. */
  until?: string;
  ms?: number;
  /** Its position among the jobs that were added with it. */
  n?: number;
}

interface Run extends Data {
  readonly id: string;
  isDone: boolean;
}

type Chosen = Lock | Semaphore | LockSet;

export interface WorkerSetup extends Partial<WorkerOptions> {
  holdfast?: Holdfast;
  queue?: Queue<Data>;
  lockOf?(job: Job<Data>, holdfast: Holdfast): Chosen | Promise<Chosen>;
  handler?(job: Job<Data>, lease: Lease | LeaseSet): unknown;
  /** Without `locked`. */
  isPlain?: boolean;
}

export function lockOf(
  { data: { name, limit, total } }: Pick<Job<Data>, 'data'>,
  holdfast: Holdfast,
): Chosen {
  const own = limit ? holdfast.semaphore(name, { limit }) : holdfast.lock(name);
  return total ? holdfast.all([own, holdfast.semaphore('total', { limit: total })]) : own;
}

export async function startApp(): Promise<App> {
  return new App(await startServer());
}

export class App implements AsyncDisposable {
  readonly server: RedisProcess;
  /** For producers and operators. Each worker has a `Queue` of its own. */
  readonly queue: Queue<Data>;
  /** For the code outside the queue. */
  readonly outside: Holdfast;
  /** In the order of their starts. */
  readonly runs: Run[] = [];
  /** The messages of the attempts that have failed. */
  readonly failures: string[] = [];
  /** What the queues and the workers have emitted. */
  readonly errors: Error[] = [];
  /** The names of the leases that the workers have released. A pass that expires is not among them. */
  readonly releases: string[] = [];
  /** The most runs at one time: of each name, and of all as `*`. */
  readonly peaks: Record<string, number> = {};
  private readonly gates = new Map<string, PromiseWithResolvers<void>>();
  private readonly ended = new AbortController();
  private readonly cleanUp = new AsyncDisposableStack();

  constructor(server: RedisProcess) {
    this.server = this.cleanUp.use(server);
    this.queue = this.newQueue();
    this.outside = this.newInstance();
  }

  get connection(): { host: string; port: number } {
    return { host: '127.0.0.1', port: this.server.port };
  }

  newInstance(
    options: { port?: number; username?: string; password?: string } = {},
    settings = {},
  ): Holdfast {
    const redis = new Redis({ ...this.connection, ...options }).on('error', () => {});
    const holdfast = new Holdfast(redis, { prefix: 'lock', ...PATIENT, ...settings }).on('warning', () => {});
    this.cleanUp.defer(() => holdfast.close().finally(() => redis.disconnect()));
    return holdfast;
  }

  newQueue(options: Partial<QueueOptions> = {}, name = 'work'): Queue<Data> {
    const queue = new Queue<Data>(name, { connection: this.connection, ...options });
    this.cleanUp.defer(() => queue.close());
    return queue.on('error', (error) => this.errors.push(error));
  }

  /** Starts what one process would have. Its `stop` is a graceful shutdown. */
  async startWorker(setup: WorkerSetup = {}, name = 'work') {
    const { holdfast = this.newInstance(), queue = this.newQueue({}, name), isPlain, ...rest } = setup;
    const {
      lockOf: choose = lockOf,
      handler = (job, { signal }) => this.work(job, signal),
      ...options
    } = rest;
    const processor = isPlain
      ? (job: Job<Data>) => this.work(job)
      : locked<Data, unknown, string, Lease | LeaseSet>(queue, (job) => choose(job, holdfast), handler);
    const worker = new Worker(name, processor, { connection: this.connection, concurrency: 10, ...options });
    holdfast.on('released', (event) => this.releases.push(event.name));
    worker.on('failed', (_, error) => this.failures.push(error.message));
    worker.on('error', (error) => this.errors.push(error));
    this.cleanUp.defer(() => worker.close());
    await worker.waitUntilReady();
    const stop = async () => {
      await worker.close();
      await holdfast.close();
      await queue.close();
    };
    return { worker, queue, holdfast, stop };
  }

  /** The default handler. */
  async work({ id = '', data }: Job<Data>, signal?: AbortSignal): Promise<void> {
    const run = { ...data, id, isDone: false };
    this.runs.push(run);
    const running = this.runs.filter(({ isDone }) => !isDone);
    const counts = {
      '*': running.length,
      [data.name]: running.filter(({ name }) => name === data.name).length,
    };
    for (const [key, count] of Object.entries(counts))
      this.peaks[key] = Math.max(this.peaks[key] ?? 0, count);
    const ending = data.until ? this.gate(data.until).promise : sleep(data.ms ?? 1);
    await Promise.race([ending, aborted(AbortSignal.any([this.ended.signal, ...(signal ? [signal] : [])]))]);
    run.isDone = true;
    signal?.throwIfAborted();
  }

  open(gate: string): void {
    this.gate(gate).resolve();
  }

  add(count: number, data: Data, opts: JobsOptions = {}, queue = this.queue): Promise<Job<Data>[]> {
    return queue.addBulk(
      Array.from({ length: count }, (_, n) => ({ name: 'job', data: { n, ...data }, opts })),
    );
  }

  /** Adds the jobs, and waits until a worker has parked them all. */
  async park(count: number, data: Data, opts: JobsOptions = {}): Promise<[Job<Data>, ...Job<Data>[]]> {
    const before = await this.queue.getDelayedCount();
    const jobs = await this.add(count, data, opts);
    await this.delayed(before + count);
    return jobs as [Job<Data>, ...Job<Data>[]];
  }

  delayed(count: number): Promise<unknown> {
    return this.until(`${count} delayed jobs`, async () => (await this.queue.getDelayedCount()) === count);
  }

  completed(count: number, queue = this.queue): Promise<unknown> {
    return this.until(`${count} completed jobs`, async () => (await queue.getCompletedCount()) >= count);
  }

  /** Waits until this many callers are in the server's queue of the lock, or of the semaphore. */
  waiters(count: number, name: string, kind: 'lock' | 'semaphore' = 'lock'): Promise<unknown> {
    const inspect = () =>
      kind === 'lock' ? this.outside.inspect(name) : this.outside.semaphore(name).inspect();
    return this.until(`${count} waiters of ${name}`, async () => (await inspect()).queueLength === count);
  }

  released(count: number, name: string): Promise<unknown> {
    return this.until(`${count} releases`, () => this.releases.filter((one) => one === name).length >= count);
  }

  noKeysLeft(): Promise<unknown> {
    const keys = async () => (await this.server.command('KEYS', 'bull:*:holdfast:*')) as string[];
    return this.until('the removal of all keys', async () => (await keys()).length === 0);
  }

  until<T>(what: string, test: () => T | Promise<T>): Promise<NonNullable<T>> {
    return eventually(test, { what, withinMs: 45_000 });
  }

  runsOf(name: string): Run[] {
    return this.runs.filter((run) => run.name === name);
  }

  /** Counts the commands of the next `ms`, with those inside scripts. */
  async commandsPerSecond(ms: number): Promise<number> {
    const total = async () =>
      Number(/total_commands_processed:(\d+)/.exec(String(await this.server.command('INFO', 'stats')))?.[1]);
    const [since, before] = [performance.now(), await total()];
    await sleep(ms);
    return (1_000 * ((await total()) - before)) / (performance.now() - since);
  }

  /** Keeps callers outside the queue waiting for the lock, until the result is disposed. */
  contend(lock: Chosen, callers: number): AsyncDisposable & { turns: number } {
    const stop = new AbortController();
    const loops = Array.from({ length: callers }, async () => {
      while (!stop.signal.aborted) await lock.use(() => sleep(10).then(() => contention.turns++));
    });
    const contention = {
      turns: 0,
      async [Symbol.asyncDispose]() {
        stop.abort();
        await Promise.all(loops);
      },
    };
    return contention;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    await this.cleanUp.disposeAsync();
  }

  private gate(name: string): PromiseWithResolvers<void> {
    return this.gates.getOrInsertComputed(name, () => Promise.withResolvers());
  }
}
