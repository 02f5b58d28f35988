/** The semaphore stress test with each client, on the installed server. */

import { describe, test } from 'vitest';
import { type ClientName, clients } from '../suites/clients.ts';
import { glide } from '../suites/glide.ts';
import { FEW_ROUNDS, semaphoreStress } from '../suites/semaphore-stress.ts';
import { serverTarget } from '../suites/stress/targets.ts';

for (const [i, title] of (Object.keys(clients) as ClientName[]).entries())
  describe('one server', { tags: ['nightly'] }, () =>
    semaphoreStress(
      title,
      () => serverTarget([title, title, title, title]),
      i === 0 ? undefined : FEW_ROUNDS,
    ),
  );

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
