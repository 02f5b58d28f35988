import { describe, test } from 'vitest';
import { startCluster } from '../../../testkit/src/index.ts';
import { backendOf, shared } from '../suites/backends.ts';
import { clusters } from '../suites/clients.ts';
import { contract } from '../suites/contract.ts';
import { glide } from '../suites/glide.ts';
import { nightlyUnless } from '../suites/tiers.ts';

const cluster = shared(() => startCluster({ masters: 3, replicasPerMaster: 1 }));
for (const [title, make] of Object.entries(clusters)) {
  const start = async () => {
    const { ports } = await cluster();
    return backendOf(() => make(ports));
  };
  describe('Cluster', nightlyUnless(title === 'node-redis 6 createCluster'), () => contract(title, start));
}

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
