/** One library on one server or a quorum. Each job takes free locks with new names, and reports its CPU time. */
import { Redis } from 'ioredis';
import { connect } from '../clients.ts';
import { TTL_MS, type Weighted } from '../libraries/contender.ts';
import { contenderOf } from '../libraries/index.ts';
import { assignment, serve } from '../serve.ts';

export interface Assignment {
  readonly contender: string;
  readonly kind: 'lock' | 'semaphore';
  readonly ports: readonly number[];
}

export interface Job {
  readonly callers: number;
  readonly calls: number;
}

const LIMIT = 5;
const { contender, kind, ports } = assignment<Assignment>();

async function open(): Promise<Weighted | undefined> {
  const one = contenderOf(contender);
  if (ports.length > 1) {
    const nodes = ports.map((port) => new Redis({ host: '127.0.0.1', port }));
    return await (kind === 'lock' ? one.quorum?.(nodes) : one.quorumSemaphore?.(nodes, LIMIT));
  }
  const client = await connect('ioredis6', ports[0] ?? 0);
  const options = { ttlMs: TTL_MS, limit: LIMIT, renew: true };
  return await (kind === 'lock' ? one.lock?.(client, options) : one.semaphore?.(client, options));
}

const opened = await open();
if (opened === undefined) throw new Error(`${contender} has no ${kind}`);
let names = 0;

// Resolves with the µs of CPU time for one acquire and release.
serve(async ({ callers, calls }: Job): Promise<number> => {
  const last = names + calls;
  const call = async (): Promise<void> => {
    while (names < last) await (await opened.acquire(`bench:cpu:${process.pid}:${names++}`, 1))();
  };
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: callers }, call));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / calls;
});
