/** Every store follows the rule for limits, versions and operators. `HOLDFAST_SEED` chooses other steps. */
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  CONTROLS,
  type RedisProcess,
  releaseOf,
  startCluster,
  whyMissing,
} from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { Nodes } from '../../quorum/support/nodes.ts';
import { PATIENT } from '../../suites/timeouts.ts';
import { breachOf, type Store } from '../support/limit-rule.ts';
import { freshName } from '../support/server.ts';

const FIRST_SEED = 1_000 * Number(process.env.HOLDFAST_SEED ?? 0);
const FOUR_WEEKS_MS = 28 * 24 * 3_600_000;
const EXTENDED = { tags: ['extended'] };

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start();
});
afterAll(() => nodes[Symbol.asyncDispose]());

async function breachesIn(store: Store, count: number): Promise<string[]> {
  const seeds = Array.from({ length: count }, (_, i) => FIRST_SEED + i);
  const found: (string | undefined)[] = [];
  for (const seed of seeds) found.push(await breachOf(store, freshName(), seed));
  return found.filter((breach) => breach !== undefined);
}

/** A server keeps a key that would outlast the idle time, unless the rule has nothing to remember. */
function idleOn(servers: readonly RedisProcess[]): Store['idle'] {
  return async (name, isForgotten) => {
    for (const server of servers)
      if (isForgotten || Number(await server.command('PTTL', name)) < FOUR_WEEKS_MS)
        await server.command('DEL', name);
    return name;
  };
}

function oneServer(Class: typeof Holdfast): Store {
  const client = new Redis(nodes.server(0).port, '127.0.0.1');
  const holdfast = new Class(client, { prefix: false, ...PATIENT });
  onTestFinished(() => holdfast.close().then(() => client.disconnect()));
  return { instances: [holdfast], idle: idleOn([nodes.server(0)]) };
}

/** @param unreachable for each instance, the node that it cannot reach, if any */
async function quorum(unreachable: readonly (number | undefined)[]): Promise<Store> {
  const peers = await Promise.all(unreachable.map(() => nodes.open()));
  for (const [i, peer] of peers.entries()) {
    onTestFinished(() => peer[Symbol.asyncDispose]());
    const node = unreachable[i];
    if (node !== undefined) await peer.leave(node);
  }
  const instances = peers.map(({ holdfast }) => holdfast);
  return { instances, hasSlots: true, idle: idleOn(nodes.servers), settle: async () => peers[0]?.drain() };
}

test('in memory', async () => {
  await using holdfast = Holdfast.inMemory(PATIENT);
  const idle: Store['idle'] = async (name, isForgotten) => (isForgotten ? freshName() : name);
  expect(await breachesIn({ instances: [holdfast], idle }, 300)).toEqual([]);
});

test('on one server', async () => {
  expect(await breachesIn(oneServer(Holdfast), 100)).toEqual([]);
});

test('in a Cluster', EXTENDED, async () => {
  await using cluster = await startCluster({ replicasPerMaster: 0 });
  const client = new Redis.Cluster(
    cluster.nodes.map(({ server }) => ({ host: '127.0.0.1', port: server.port })),
  );
  onTestFinished(() => client.disconnect());
  await using holdfast = new Holdfast(client, { prefix: false, ...PATIENT });
  const idle: Store['idle'] = async (name, isForgotten) => {
    if (isForgotten || (await client.pttl(name)) < FOUR_WEEKS_MS) await client.del(name);
    return name;
  };
  expect(await breachesIn({ instances: [holdfast], idle }, 50)).toEqual([]);
});

test('over a quorum', async () => {
  expect(await breachesIn(await quorum([undefined]), 25)).toEqual([]);
});

test('over a quorum whose nodes miss steps', async () => {
  expect(await breachesIn(await quorum([undefined, 0, 1, 2]), 25)).toEqual([]);
});

test(
  "the check finds that a higher limitVersion ends an operator's limit in 3.0",
  EXTENDED,
  async ({ skip }) => {
    const missing = whyMissing(CONTROLS['3.0.0']);
    skip(missing !== undefined, missing);
    using release = await releaseOf(CONTROLS['3.0.0']);
    const released = await import(/* @vite-ignore */ pathToFileURL(release.module).href);
    expect(await breachesIn({ ...oneServer(released.Holdfast), lacksPauses: true }, 30)).not.toEqual([]);
  },
);
