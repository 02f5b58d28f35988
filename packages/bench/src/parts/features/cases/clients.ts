/** A free lock with the other clients, in a Cluster and over a quorum. */
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { connect } from '../../../clients.ts';
import { RELEASE } from '../../../libraries/baseline.ts';
import { TTL_MS } from '../../../libraries/contender.ts';
import type { Case, Setup, Side } from '../case.ts';
import {
  freeLock,
  freeMutex,
  LIMIT,
  newName,
  nodes,
  noWork,
  overQuorum,
  REDIS_SEMAPHORE,
  under,
  withHoldfast,
} from '../sides.ts';

const HOST = '127.0.0.1';
const BARE = 'SET NX and a release script';

async function nodeRedis({ port }: Setup) {
  const client = await connect('node-redis', port);
  if (client.kind !== 'node-redis') throw new Error('needs node-redis');
  return client.redis;
}

async function glide({ port }: Setup) {
  const { GlideClient } = await import('@valkey/valkey-glide');
  // Its default timeout of 250 ms is too short for a busy machine.
  return await GlideClient.createClient({ addresses: [{ host: HOST, port }], requestTimeout: 20_000 });
}

/** redis-semaphore works with a Cluster, although its types ask for a single server. */
async function cluster({ port }: Setup): Promise<Redis> {
  const client = new (await import('ioredis')).Cluster([{ host: HOST, port }]);
  await client.ping();
  return client as unknown as Redis;
}

/** redis-semaphore supports only ioredis. */
function bareLock<Client>(
  open: (setup: Setup) => Promise<Client>,
  send: (client: Client, command: string[]) => Promise<unknown>,
): Side {
  return async (setup) => {
    const client = await open(setup);
    const sha = String(await send(client, ['SCRIPT', 'LOAD', RELEASE]));
    return async () => {
      const [name, token] = [newName(), randomUUID()];
      await send(client, ['SET', name, token, 'PX', String(TTL_MS), 'NX']);
      await send(client, ['EVALSHA', sha, '1', name, token]);
    };
  };
}

const CLUSTER: Case = {
  name: 'Cluster, lock',
  peer: REDIS_SEMAPHORE,
  topology: 'cluster',
  ours: freeLock(cluster),
  theirs: freeMutex(cluster),
};

const QUORUM_LOCK: Case = {
  name: 'quorum, lock',
  peer: REDIS_SEMAPHORE,
  topology: 'quorum',
  ours: freeLock(nodes),
  theirs: overQuorum(
    ({ RedlockMutex }, all) =>
      () =>
        under(new RedlockMutex(all, newName()), noWork),
  ),
};

const QUORUM_SEMAPHORE: Case = {
  name: 'quorum, semaphore',
  peer: REDIS_SEMAPHORE,
  topology: 'quorum',
  ours: withHoldfast((holdfast) => () => holdfast.semaphore(newName(), { limit: LIMIT }).use(noWork), nodes),
  theirs: overQuorum(
    ({ RedlockSemaphore }, all) =>
      () =>
        under(new RedlockSemaphore(all, newName(), LIMIT), noWork),
  ),
};

const aloneAndWith = (callers: number, one: Case): Case[] => [
  { ...one, size: { calls: 250, warmUpRounds: 16, rounds: 10 } },
  {
    ...one,
    name: `${one.name}, ${callers} callers`,
    callers,
    size: { calls: 1_000, warmUpRounds: 6, rounds: 6 },
  },
];

export const CLIENTS: readonly Case[] = [
  {
    name: 'node-redis, lock',
    peer: BARE,
    ours: freeLock(nodeRedis),
    theirs: bareLock(nodeRedis, (client, command) => client.sendCommand(command)),
  },
  {
    name: 'GLIDE, lock',
    peer: BARE,
    ours: freeLock(glide),
    theirs: bareLock(glide, (client, command) => client.customCommand(command)),
  },
  ...aloneAndWith(50, CLUSTER),
  ...aloneAndWith(200, QUORUM_LOCK),
  ...aloneAndWith(200, QUORUM_SEMAPHORE),
];
