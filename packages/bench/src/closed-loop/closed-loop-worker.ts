/**
 * One process of a closed loop: several workers acquire, hold and release one lock or permit until the time
 * is up.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '@holdfast/testkit';
import { recordUnhandled, unhandled } from '../bounded.ts';
import { connect } from '../clients.ts';
import { nowMs } from '../clock.ts';
import { countSent } from '../count-sent.ts';
import { messageOf, type Release, type Weighted } from '../libraries/contender.ts';
import { contenderOf } from '../libraries/index.ts';
import { assignment } from '../serve.ts';
import type { Assignment, Finished } from './closed-loop.ts';
import type { Turn } from './turn.ts';

const { ports, contender, name, index, ...loop } = assignment<Assignment>();
const { workers, holdMs, meanPauseMs, ttlMs, kind, limit, weights, warmUpApart } = loop;
const sent = countSent();
recordUnhandled();
let lastFailure: string | undefined;

/** The end of the warm-up, which runs exactly like the measurement. */
const SETTLED_MS = 1_000;
/** Until then the hold time is 0. V8 only compiles hot code, which would take minutes with holds of 20 ms. */
let holdsFrom = Number.POSITIVE_INFINITY;

async function open(): Promise<Weighted> {
  const one = contenderOf(contender);
  if (kind === 'quorum' || kind === 'quorum-semaphore') {
    const { Redis } = await import('ioredis');
    const nodes = ports.map((port) => new Redis({ port }));
    await Promise.all(nodes.map((node) => node.ping()));
    return await required<Weighted>(
      kind === 'quorum' ? one.quorum?.(nodes) : one.quorumSemaphore?.(nodes, limit),
    );
  }
  const client = await connect(one.on[0] ?? 'ioredis6', ports[0] ?? 0);
  if (kind === 'semaphore') return await required(one.semaphore?.(client, { ttlMs, limit, renew: true }));
  return await required(one.lock?.(client, { ttlMs }));
}

async function required<T>(opened: Promise<T> | undefined): Promise<T> {
  if (opened === undefined) throw new Error(`${contender} has no ${kind}`);
  return await opened;
}

async function worker({ acquire }: Weighted, serial: number, turns: Turn[]): Promise<never> {
  const permits = weights?.[serial % weights.length] ?? 1;
  while (warmUpApart && nowMs() < holdsFrom) await (await acquire(`${name}:${serial}`, permits))();
  const random = seededRandom(serial);
  const exponential = (mean: number): number => -mean * Math.log(1 - random());
  for (;;) {
    if (meanPauseMs !== undefined) await sleep(exponential(meanPauseMs));
    const workMs = meanPauseMs === undefined ? holdMs : exponential(holdMs);
    const turn: Turn = { requestedAt: nowMs(), permits, failedAt: [] };
    turns.push(turn);
    const release = await acquireWithRetry(() => acquire(name, permits), turn);
    turn.acquiredAt = nowMs();
    if (holdMs > 0 && turn.acquiredAt >= holdsFrom) await sleep(workMs);
    turn.releasedAt = nowMs();
    await release().catch((error: unknown) => {
      turn.releaseFailed = true;
      lastFailure = messageOf(error);
    });
  }
}

async function acquireWithRetry(acquire: () => Promise<Release>, turn: Turn): Promise<Release> {
  for (;;) {
    try {
      return await acquire();
    } catch (error) {
      turn.failedAt.push(nowMs());
      lastFailure = messageOf(error);
      await nextTurn();
    }
  }
}

/** Does not wait for pending acquires at the end, since a library may hang. The parent kills this process. */
async function run({ from, until }: { from: number; until: number }): Promise<void> {
  const turns = Array.from({ length: workers }, (): Turn[] => []);
  holdsFrom = from - SETTLED_MS;
  for (const [i, own] of turns.entries()) void worker(lock, index * workers + i, own);
  await sleep(from - nowMs());
  const before = { ...sent };
  await sleep(until - nowMs());
  const commands = sent.commands - before.commands;
  const finished: Finished = {
    type: 'done',
    turns: snapshotAt(nowMs(), turns),
    commands,
    unhandled,
    ...(lastFailure && { lastFailure }),
  };
  process.send?.(finished);
}

/** Cuts off current holds at `now`, because other processes take their snapshots slightly later. */
const snapshotAt = (now: number, turns: Turn[][]): Turn[][] =>
  turns.map((own) =>
    own.map((turn) => (turn.acquiredAt === undefined ? turn : { releasedAt: now, ...turn })),
  );

process.once('disconnect', () => process.exit());
const lock = await open();
process.once('message', (window: { from: number; until: number }) => void run(window));
process.send?.({ type: 'ready' });
