/** The same contract on three independent servers, with a mix of clients. */

import { describe } from 'vitest';
import { startServers } from '../../../testkit/src/index.ts';
import type { Backend } from '../suites/backend.ts';
import { backendOf, shared } from '../suites/backends.ts';
import { type ClientName, clients } from '../suites/clients.ts';
import { contract } from '../suites/contract.ts';
import { glide } from '../suites/glide.ts';
import { nightlyUnless } from '../suites/tiers.ts';

const nodes = shared(async () => {
  const servers = await startServers(3, {});
  return { servers, shutdown: () => Promise.all(servers.map((server) => server.shutdown())) };
});

async function quorumBackend(names: readonly ClientName[]): Promise<Backend> {
  const { servers } = await nodes();
  const make = async () => {
    const made = await Promise.all(names.map((name, i) => clients[name]({ port: servers[i]?.port ?? 0 })));
    return {
      client: made.map(({ client }) => client),
      end: async () => void (await Promise.all(made.map((one) => one.end()))),
    };
  };
  return backendOf(make);
}

const QUORUMS: readonly (readonly ClientName[])[] = [
  ['ioredis 6', 'ioredis 6', 'node-redis 6'],
  ['ioredis 5', 'iovalkey', glide ? 'GLIDE' : 'iovalkey'],
];

for (const [i, names] of QUORUMS.entries())
  describe('three servers', nightlyUnless(i === 0), () =>
    contract(`quorum of ${names.join(', ')}`, () => quorumBackend(names), 'any'),
  );
