/** One seller or buyer, in its own process. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { connect, ioredisOf } from '../../clients.ts';
import { cpuUs, nowMs } from '../../clock.ts';
import { assignment, serve } from '../../serve.ts';
import { type Deal, inventory, listing, pick, purchase } from './deals.ts';
import { openTechnique, type Technique } from './techniques.ts';
import type { Assignment, Job, Report } from './traders.ts';

/** How many items a seller gets at once. They need no lock, since nobody else knows them yet. */
const DELIVERY = 200;

const { ports, contender, role, id } = assignment<Assignment>();
const connections = { loopback: await open(ports.loopback), lan: await open(ports.lan) };
let stock: string[] = [];
let delivered = 0;

async function open(port: number): Promise<{ redis: Redis; make: Technique }> {
  const redis = ioredisOf(await connect('ioredis6', port));
  return { redis, make: await openTechnique(contender, redis) };
}

async function deliver(redis: Redis): Promise<void> {
  stock = Array.from({ length: DELIVERY }, () => `${id}-${++delivered}`);
  await redis.sadd(inventory(id), stock);
}

async function nextListing(redis: Redis): Promise<Deal> {
  if (stock.length === 0) await deliver(redis);
  return listing(id, stock.pop() as string, 1 + (stock.length % 100));
}

async function nextPurchase(redis: Redis): Promise<Deal | undefined> {
  const member = await pick(redis);
  if (member !== undefined) return purchase(id, member);
  await sleep(1);
  return undefined;
}

serve(async ({ network, scope, runMs }: Job): Promise<Report> => {
  const { redis, make } = connections[network];
  const next = role === 'seller' ? nextListing : nextPurchase;
  // Every round starts with empty inventories.
  if (role === 'seller') await deliver(redis);
  const items: string[] = [];
  const tookMs: number[] = [];
  let inTime = 0;
  const cpuBefore = cpuUs();
  let startedAt = nowMs();
  for (const until = startedAt + runMs; nowMs() < until; ) {
    const deal = await next(redis);
    if (deal === undefined) continue;
    if (!(await make(deal, scope === 'item' ? `lock:item:${deal.item}` : 'lock:market'))) continue;
    const now = nowMs();
    items.push(deal.item);
    tookMs.push(now - startedAt);
    if (now <= until) inTime++;
    startedAt = now;
  }
  const longestMs = tookMs.reduce((a, b) => Math.max(a, b), nowMs() - startedAt);
  return { role, items, tookMs, inTime, longestMs, cpuUs: cpuUs() - cpuBefore };
});
