import { describe } from 'vitest';
import { startSentinel } from '../../../testkit/src/index.ts';
import { backendOf, shared } from '../suites/backends.ts';
import { sentinels } from '../suites/clients.ts';
import { contract } from '../suites/contract.ts';
import { NIGHTLY } from '../suites/tiers.ts';

const group = shared(() => startSentinel({ replicas: 1, sentinels: 1 }));
for (const [title, make] of Object.entries(sentinels)) {
  const start = async () => {
    const { masterName, sentinelPorts } = await group();
    return backendOf(() => make(masterName, sentinelPorts));
  };
  describe('Sentinel', NIGHTLY, () => contract(title, start, undefined, { readsAndWrites: false }));
}
