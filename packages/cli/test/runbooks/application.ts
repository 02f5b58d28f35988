/**
 * What runs during a procedure: an instance on ioredis and one on node-redis, with default settings. Each has
 * long leases that the other keeps trying to take, and both contend for short ones. The witness is a count
 * of the functions that believe they hold each name, which is kept outside Holdfast and Redis.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Holdfast, type Lease } from 'holdfast';
import type { Made } from '../../../holdfast/test/suites/clients.ts';
import { aborted, eventually } from '../../../testkit/src/index.ts';

export const DEFAULT_TTL_MS = 10_000;
/** In a Cluster of three shards, there is one on each, and a fourth shard gets the slot of the last. */
const TAGS = ['{b}', '{c}', '{a}', '{d3}'];

export type Connect = (client: 'ioredis 6' | 'node-redis 6') => Promise<Made>;

export class Application implements AsyncDisposable {
  /** Overlaps, lost leases and failed calls. */
  private readonly faults: string[] = [];
  private readonly running = new Map<Lease, string>();
  private readonly longLeases = new Set<string>();
  private readonly loops = new Set<{ successes: number }>();
  private readonly stops: (() => Promise<void>)[] = [];
  private instances = 0;

  static async start(connect: Connect): Promise<Application> {
    const application = new Application();
    await application.deploy(connect);
    return application;
  }

  /** A rolling deployment: the new instances work beside the old ones before those stop. */
  async deploy(connect: Connect): Promise<void> {
    const old = this.stops.length;
    for (const client of ['ioredis 6', 'node-redis 6'] as const) await this.add(await connect(client));
    await this.progress();
    await this.stop(old);
  }

  /** Waits until an unrenewed lease would have expired, and until every kind of call has succeeded again. */
  async faultsAfterOneTtl(): Promise<string[]> {
    await sleep(DEFAULT_TTL_MS);
    await this.progress();
    await this.stop();
    return this.faults;
  }

  async stop(count: number = this.stops.length): Promise<void> {
    await Promise.all(this.stops.splice(0, count).map((stop) => stop()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private async progress(): Promise<void> {
    for (const loop of this.loops) loop.successes = 0;
    await eventually(() => [...this.loops].every(({ successes }) => successes >= 2), {
      withinMs: 45_000,
      what: `calls succeed in every instance (faults: ${this.faults})`,
    });
  }

  private async add({ client, end }: Made): Promise<void> {
    const id = this.instances++;
    // A cooldown would hide a procedure in which renewals go to the wrong server for a whole TTL.
    const holdfast = new Holdfast(client as never, { prefix: 'lock', cooldownMs: 0 });
    holdfast.on('warning', () => {});
    const stopping = new AbortController();
    const { signal } = stopping;
    const failed = (error: unknown) => void this.faults.push(`instance ${id}: ${error}`);
    const repeat = async (call: () => Promise<unknown>) => {
      const loop = { successes: 0 };
      this.loops.add(loop);
      for (; !signal.aborted; await sleep(200)) await call().then(() => loop.successes++, failed);
      this.loops.delete(loop);
    };
    const hold = (name: string) =>
      holdfast.lock(name).use((lease) => {
        this.longLeases.add(name);
        return this.work(lease, name, 1, Promise.race([aborted(signal), aborted(lease.signal)]));
      });
    // A try does not wait for the server, so it may fail during a procedure.
    const intrude = (name: string) =>
      holdfast
        .lock(name)
        .tryUse((lease) => this.work(lease, name))
        .catch(() => {});

    const tasks = [
      ...TAGS.map((tag) => hold(`long${tag}${id}`).catch(failed)),
      ...TAGS.map((tag) => repeat(() => holdfast.lock(tag).use((lease) => this.work(lease, tag)))),
      ...[1, 2].map(() =>
        repeat(() => holdfast.semaphore('pool', { limit: 2 }).use((lease) => this.work(lease, 'pool', 2))),
      ),
      repeat(() => Promise.all([...this.longLeases].map(intrude))),
    ];
    this.stops.push(async () => {
      stopping.abort();
      await Promise.all(tasks);
      await holdfast.close();
      await end();
    });
    await eventually(() => TAGS.every((tag) => this.longLeases.has(`long${tag}${id}`)));
  }

  private async work(lease: Lease, name: string, limit = 1, done: Promise<void> = sleep(250)): Promise<void> {
    // A holder that knows of its loss does not count. A blocked event loop delays its signal, but not `isHeld`.
    const others = [...this.running].filter(([other, held]) => held === name && other.isHeld);
    if (others.length >= limit) this.faults.push(`overlap: ${name}`);
    this.running.set(lease, name);
    await done;
    this.running.delete(lease);
  }
}
