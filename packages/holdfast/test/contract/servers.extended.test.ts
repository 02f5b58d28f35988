/**
 * The contract on every available server version: the installed one (in the other files), and those that
 * HOLDFAST_TEST_SERVERS names (`all` for the newer ones).
 */
import { describe, expect, it } from 'vitest';
import { listServers } from '../../../testkit/src/index.ts';
import { serverBackend, sharedServer } from '../suites/backends.ts';
import { contract } from '../suites/contract.ts';
import { nightlyUnless } from '../suites/tiers.ts';

const { servers, missing } = await listServers();

for (const { what, why } of missing) it.skip(`NOT RUN: ${what}: ${why}`, () => {});

it('reports which servers were tested', () => {
  console.info(`\nServers: ${servers.map(({ label }) => label).join(', ')}; Node ${process.version}\n`);
  expect(servers.length).toBeGreaterThan(0);
});

const CLIENTS = ['ioredis 6', 'node-redis 6', 'iovalkey'] as const;

// The newest Redis and the newest Valkey get the whole contract on every change, each with its own client.
const ON_EVERY_CHANGE = { redis: 'node-redis 6', valkey: 'iovalkey' };

for (const binary of servers.slice(1)) {
  const server = sharedServer({ binary });
  const isNewest = binary === servers.findLast(({ kind }) => kind === binary.kind);
  for (const client of CLIENTS) {
    describe(binary.label, nightlyUnless(isNewest && client === ON_EVERY_CHANGE[binary.kind]), () =>
      contract(client, () => serverBackend(client, server())),
    );
  }
}
