// @module-tag nightly
import { beforeEach } from 'vitest';
import { backendOf, shared } from '../suites/backends.ts';
import { contract } from '../suites/contract.ts';
import { NEED_A_FAIR_QUEUE, startBridge } from '../suites/upstash.ts';

beforeEach(({ task, skip }) =>
  skip(
    NEED_A_FAIR_QUEUE.some((title) => title.test(task.name)),
    'not applicable: polling waiters are not served in order',
  ),
);

const bridge = shared(startBridge);
contract('@upstash/redis', async () =>
  backendOf(async () => ({ client: (await bridge()).client(), end: async () => {} })),
);
