/** The comparison of `differential.test.ts` with every client, on every server, and in a Cluster. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import {
  type Cluster,
  keySlot,
  listServers,
  newerServers,
  olderServers,
  startCluster,
} from '../../../testkit/src/index.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { nightlyUnless } from '../suites/tiers.ts';
import { startBridge } from '../suites/upstash.ts';
import { CLUSTER_CLIENTS, NODE_REDIS, OTHERS, PREFIXED } from './clients.ts';
import { TAG } from './generate.ts';
import { USERS } from './permissions.ts';
import { expectNoDifference } from './run.ts';

const lists = [await listServers(), await olderServers(), await newerServers()];
const binaries = [
  ...new Map(lists.flatMap(({ servers }) => servers).map((one) => [one.label, one])).values(),
];
const byVersion = [...binaries].sort((a, b) => a.version.localeCompare(b.version, 'en', { numeric: true }));
const SLOW = { timeout: 360_000 };

for (const { what, why } of lists.flatMap(({ missing }) => missing))
  test.skip(`NOT RUN: ${what}: ${why}`, () => {});

describe('transact matches MULTI through', SLOW, () => {
  const server = sharedServer();
  for (const client of OTHERS)
    test(client.name, nightlyUnless(client.name === 'GLIDE'), () =>
      expectNoDifference({ server, client, count: 120 }),
    );

  test('Upstash', async () => {
    await using bridge = await startBridge();
    const client = { name: 'Upstash', open: async () => ({ client: bridge.client(), end: async () => {} }) };
    await expectNoDifference({ server: bridge.server, client, count: 120 });
  });
});

for (const binary of binaries) {
  describe(`transact matches MULTI on ${binary.label}`, {
    ...SLOW,
    ...nightlyUnless(binary === byVersion[0]),
  }, () => {
    const server = sharedServer({ binary });
    for (const client of [PREFIXED, NODE_REDIS])
      test(client.name, () => expectNoDifference({ server, client, count: 300 }));
    for (const [user, permissions] of Object.entries(USERS))
      test(user, () => expectNoDifference({ server, client: PREFIXED, permissions, count: 150 }));
  });
}

// The machine's own server gets every client. The oldest and the newest get one.
for (const binary of binaries.filter((one) => [binaries[0], byVersion[0], byVersion.at(-1)].includes(one))) {
  describe(`transact matches MULTI in a Cluster of ${binary.label}`, {
    ...SLOW,
    ...nightlyUnless(binary === binaries[0]),
  }, () => {
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await startCluster({ replicasPerMaster: 0, server: { binary } });
    });
    afterAll(() => cluster?.shutdown());

    for (const client of binary === binaries[0] ? CLUSTER_CLIENTS : CLUSTER_CLIENTS.slice(0, 1))
      test(client.name, nightlyUnless(client === CLUSTER_CLIENTS[0]), async () => {
        const { server } = await cluster.nodeForSlot(keySlot(TAG));
        // One slot is on the lock's node, and the other is not.
        await expectNoDifference({ server, client, foreignKeys: ['{a}:near', '{b}:far'], count: 120 });
      });
  });
}
