/**
 * The processes of the sellers and buyers, and the figures of one round. A process for each trader would
 * multiply the compile time, and compete for the cores.
 */
import type { RedisProcess } from '@holdfast/testkit';
import { Redis } from 'ioredis';
import type { Link, Network } from '../../link/link.ts';
import { Pool } from '../../pool.ts';
import { serverUsage, usageBetween } from '../../server-usage.ts';
import { jain, sum } from '../../stats.ts';
import { audit, type Names, open } from './books.ts';

type Role = 'seller' | 'buyer';

export interface Assignment {
  readonly ports: Link['ports'];
  readonly contender: string;
  readonly role: Role;
  readonly ids: readonly string[];
}

export interface Job {
  readonly network: Network;
  /** What one lock covers. */
  readonly scope: 'item' | 'market';
  readonly runMs: number;
}

/** Of one trader. */
export interface Trades {
  readonly role: Role;
  /** For each deal, its item. */
  readonly items: readonly string[];
  /** How many deals ended within `runMs`. */
  readonly inTime: number;
  /** The longest time without a deal. */
  readonly longestMs: number;
}

/** Of one process. */
export interface Report {
  readonly trades: readonly Trades[];
  readonly cpuUs: number;
}

/**
 * The traders of one row. Their server is their own too, since the keys that a library leaves behind are
 * part of its cost.
 */
export class Traders implements AsyncDisposable {
  private readonly redis: Redis;
  private readonly names: Names;
  private readonly pool: Pool<Assignment, Job, Report>;

  constructor(
    private readonly server: RedisProcess,
    ports: Link['ports'],
    contender: string,
    perRole: number,
  ) {
    const ids = (role: Role) => Array.from({ length: perRole }, (_, i) => `${role}${i}`);
    const assign = (role: Role) => ({ ports, contender, role, ids: ids(role) });
    this.names = { sellers: ids('seller'), buyers: ids('buyer') };
    this.redis = new Redis({ host: '127.0.0.1', port: server.port }).on('error', () => {});
    // More busy processes than cores would measure context switches and cold CPU caches.
    this.pool = new Pool('parts/market/market-worker.js', [assign('seller'), assign('buyer')]);
  }

  async trade(job: Job): Promise<Record<string, number> & { perSecond: number }> {
    await this.pool.ready;
    await open(this.redis, this.names);
    const before = await serverUsage([this.server]);
    const reports = await this.pool.run(job);
    const server = usageBetween(before, await serverUsage([this.server]));
    const all = reports.flatMap(({ trades }) => trades);
    const of = (role: Role) => all.filter((one) => one.role === role);
    const itemsOf = (some: readonly Trades[]) => some.flatMap(({ items }) => items);
    await audit(this.redis, this.names, { listed: itemsOf(of('seller')), bought: itemsOf(of('buyer')) });
    // The last deals of a round meet less and less contention, so they are not counted.
    const rateOf = (some: readonly Trades[]) => (sum(some.map(({ inTime }) => inTime)) * 1_000) / job.runMs;
    const deals = itemsOf(all).length;
    return {
      perSecond: rateOf(all),
      purchasesPerSecond: rateOf(of('buyer')),
      longestMs: Math.max(...all.map(({ longestMs }) => longestMs)),
      jain: jain(all.map(({ inTime }) => inTime)),
      clientUs: sum(reports.map(({ cpuUs }) => cpuUs)) / deals,
      serverUs: server.cpuUs / deals,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.redis.disconnect();
    await this.pool[Symbol.asyncDispose]();
  }
}
