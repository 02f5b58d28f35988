/** `all()` gives way in a deadlock with nested calls, and is then served, whichever order their names have. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { aborted, eventually } from '../../../../testkit/src/index.ts';
import { Holdfast, MemoryServer } from '../../../src/index.ts';
import { clients } from '../../suites/clients.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { PATIENT } from '../../suites/timeouts.ts';
import { freshName } from '../support/server.ts';

const servers = [sharedServer(), sharedServer(), sharedServer()];
const memory = new MemoryServer();
const OPTIONS = { ...PATIENT, prefix: 'lock' };

async function onServers(count: number): Promise<Holdfast> {
  const opened = await Promise.all(
    servers.slice(0, count).map(({ port }) => clients['ioredis 6']({ port }, {})),
  );
  const holdfast = new Holdfast(
    opened.map(({ client }) => client),
    OPTIONS,
  );
  onTestFinished(async () => {
    await holdfast.close();
    await Promise.all(opened.map(({ end }) => end()));
  });
  return holdfast;
}

async function inMemory(): Promise<Holdfast> {
  const holdfast = Holdfast.inMemory({ ...OPTIONS, server: memory });
  onTestFinished(() => holdfast.close());
  return holdfast;
}

describe.for([
  { where: 'on one server', open: () => onServers(1) },
  { where: 'over a quorum', open: () => onServers(3) },
  { where: 'in memory', open: inMemory },
])('$where', ({ open }) => {
  test.for(['job', 'task'])('a set of a pool and a %s is served beside nested calls', async (lockName) => {
    const [one, other] = [await open(), await open()];
    const name = freshName();
    const poolOf = (holdfast: Holdfast) => holdfast.semaphore(`${name}:pool`, { limit: 2 });
    const lock = `${name}:${lockName}`;
    const started = new AbortController();
    let isServed = false;
    const work = async () => {
      started.abort();
      await sleep(2);
    };
    const nested = async () => {
      for (let i = 0; i < 500 && !isServed; i++) await poolOf(other).use(() => other.lock(lock).use(work));
      return isServed;
    };
    const loops = Promise.all([1, 2, 3, 4].map(nested));
    await aborted(started.signal);
    await one.all([poolOf(one), lock]).use(() => {
      isServed = true;
    });
    expect(await loops).toEqual([true, true, true, true]);
  });
});

test.for([
  { limit: 1, lock: 'job' },
  { limit: 2, lock: 'job' },
  { limit: 2, lock: 'task' },
])('sets stop giving way once the nested calls have ended: %j', async ({ limit, lock }) => {
  const [one, other] = [await inMemory(), await inMemory()];
  const name = freshName();
  const poolOf = (holdfast: Holdfast) => holdfast.semaphore(`${name}:pool`, { limit });
  const work = () => sleep(1);
  let [jobs, grants, isOver] = [0, 0, false];
  one.on('acquired', () => grants++);
  const loop = async () => {
    for (; !isOver; jobs++) await one.all([poolOf(one), `${name}:${lock}`]).use(work);
  };
  const loops = Promise.all(Array.from({ length: 6 }, loop));
  const moreJobs = (count: number, until = jobs + count) => eventually(() => jobs >= until);
  await moreJobs(6);
  await Promise.all([1, 2].map(() => poolOf(other).use(() => other.lock(`${name}:${lock}`).use(work))));
  await moreJobs(24);

  const before = { jobs, grants };
  await moreJobs(24);
  isOver = true;
  // A job takes two grants, and one more each time that it gives way. One job is in progress at either end.
  expect(grants - before.grants).toBeLessThanOrEqual(2 * (jobs - before.jobs) + 4);
  await loops;
});
