/**
 * One process of a service. It starts each request at its planned time, whether or not the earlier ones have
 * finished.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { recordUnhandled } from '../bounded.ts';
import { connect, ioredisOf } from '../clients.ts';
import { nowMs, sleepUntil } from '../clock.ts';
import { messageOf, type Use } from '../libraries/contender.ts';
import { openUse } from '../libraries/open.ts';
import { assignment, serve } from '../serve.ts';
import type { Assignment, Job, Replay, Report } from './open-loop.ts';

const { port, index, contenders, limit, warmUps } = assignment<Assignment>();
/**
 * Requests that still wait this long after the last arrival are cut off. Some libraries sleep for a whole ttl
 * after a missed message.
 */
const DRAIN_MS = 1_500;
const PING_EVERY_MS = 50;
const WARM_UP_LANES = 8;
const WARM_UP_NAMES = 64;
/** From the start of the process. It stops the libraries that sleep for a ttl. */
const WARM_UP_MAX_MS = 25_000;
const probe = ioredisOf(await connect('ioredis6', port));
// The libraries share this process, so one must not crash it.
recordUnhandled();

/**
 * The lanes of all processes share their names, so that the code for waiting gets compiled too, and
 * subscribers connect.
 */
async function warmUp(contender: string): Promise<Use> {
  const use = await openUse(port, { contender, limit });
  const lane = async (first: number) => {
    for (let i = 0; i < warmUps && performance.now() < WARM_UP_MAX_MS; i++)
      await use(
        `warm-up:${contender}:${(first + i) % Math.ceil(WARM_UP_NAMES / limit)}`,
        async () => {},
      ).catch(() => {});
  };
  await Promise.all(Array.from({ length: WARM_UP_LANES }, (_, i) => lane(index * WARM_UP_LANES + i)));
  return use;
}

const libraries = new Map(contenders.map((id) => [id, warmUp(id)]));
await Promise.allSettled(libraries.values());

async function replay(
  { contender, from }: Job['starts'][number],
  { arrivals, holdMs }: Job,
): Promise<Replay> {
  const use = await libraries.get(contender);
  if (use === undefined) throw new Error(`unknown contender ${contender}`);
  const cutOff = (arrivals.at(-1)?.at ?? 0) + DRAIN_MS;
  const mine = arrivals.filter(({ process }) => process === index);
  const served = mine.map(({ at, name }) => ({ at, name, acquiredAt: cutOff, releasedAt: cutOff }));
  const elapsed = () => nowMs() - from;
  let errors = 0;
  const request = async (record: (typeof served)[number]) => {
    const work = async () => {
      if (elapsed() >= cutOff) return;
      record.acquiredAt = elapsed();
      await sleep(holdMs);
      record.releasedAt = elapsed();
    };
    // A library that gives up is called again. Dropping the request would hide its longest waits.
    while (record.acquiredAt === cutOff && elapsed() < cutOff)
      await use(`${contender}:${Math.round(from)}:${record.name}`, work).catch(() => {
        errors++;
        return nextTurn();
      });
  };
  const requests: Promise<void>[] = [];
  for (const record of served) {
    await sleepUntil(from + record.at);
    requests.push(request(record));
  }
  await Promise.race([Promise.all(requests), sleepUntil(from + cutOff)]);
  return { served, errors };
}

async function ping(untilMs: number): Promise<number[]> {
  const times: number[] = [];
  do {
    await sleep(PING_EVERY_MS);
    const sentAt = nowMs();
    await probe.ping();
    times.push(nowMs() - sentAt);
  } while (nowMs() < untilMs);
  return times;
}

serve(async (job: Job): Promise<Report> => {
  const replays = job.starts.map((start) =>
    replay(start, job).catch((error: unknown) => ({ served: [], errors: 0, failed: messageOf(error) })),
  );
  const roundTripsMs = await ping(nowMs() + (job.arrivals.at(-1)?.at ?? 0));
  return { roundTripsMs, replays: await Promise.all(replays) };
});
