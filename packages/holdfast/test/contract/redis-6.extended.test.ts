/** The contract on Redis 6.0 and 6.2: alone, with Sentinel and as a quorum. */
import { describe, test } from 'vitest';
import { olderServers, type ServerBinary, startSentinel, startServers } from '../../../testkit/src/index.ts';
import { backendOf, serverBackend, shared, sharedServer } from '../suites/backends.ts';
import { clients, type Made, sentinels } from '../suites/clients.ts';
import { contract } from '../suites/contract.ts';
import { NIGHTLY, nightlyUnless } from '../suites/tiers.ts';

const { servers: binaries, missing } = await olderServers();

for (const { what, why } of missing) test.skip(`NOT RUN: ${what}: ${why}`, () => {});

// The oldest server needs the most fallbacks.
for (const binary of binaries)
  describe(binary.label, nightlyUnless(binary === binaries[0]), () => contractsOn(binary));

function contractsOn(binary: ServerBinary): void {
  const server = sharedServer({ binary });
  contract('node-redis 6', () => serverBackend('node-redis 6', server()));
  describe('on several servers', NIGHTLY, () => contractsOnSeveral(binary));
}

function contractsOnSeveral(binary: ServerBinary): void {
  const group = shared(() => startSentinel({ replicas: 1, sentinels: 1, server: { binary } }));
  contract('ioredis 6 with Sentinel', async () => {
    const { masterName, sentinelPorts } = await group();
    return backendOf(
      () => sentinels['ioredis 6 with Sentinel']?.(masterName, sentinelPorts) as Promise<Made>,
    );
  });

  const nodes = shared(async () => {
    const servers = await startServers(3, { binary });
    return { servers, shutdown: () => Promise.all(servers.map((one) => one.shutdown())) };
  });
  const quorum = async (): Promise<Made> => {
    const made = await Promise.all((await nodes()).servers.map(({ port }) => clients['ioredis 6']({ port })));
    return {
      client: made.map(({ client }) => client),
      end: async () => void (await Promise.all(made.map((one) => one.end()))),
    };
  };
  contract('quorum', async () => backendOf(quorum), 'any');
}
