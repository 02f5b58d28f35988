/** The semaphore stress test with four different clients, on every additional server version available. */
import { describe, it } from 'vitest';
import { listServers } from '../../../testkit/src/index.ts';
import { FEW_ROUNDS, semaphoreStress } from '../suites/semaphore-stress.ts';
import { serverTarget } from '../suites/stress/targets.ts';

const { servers, missing } = await listServers();
const further = servers.slice(1);
const titles = ['ioredis 5', 'node-redis 6', 'iovalkey', 'node-redis 5'] as const;

for (const binary of further)
  describe('one server', { tags: ['nightly'] }, () =>
    semaphoreStress(`four clients on ${binary.label}`, () => serverTarget(titles, { binary }), FEW_ROUNDS),
  );

for (const { what, why } of missing) it.skip(`NOT RUN: ${what}: ${why}`, () => {});
if (further.length === 0) it.skip('NOT RUN: needs further servers: set HOLDFAST_TEST_SERVERS=all', () => {});
