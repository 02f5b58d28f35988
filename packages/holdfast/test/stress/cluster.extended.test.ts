/** The semaphore stress test in a Cluster, with names spread across the nodes. */
import { describe } from 'vitest';
import { clusters } from '../suites/clients.ts';
import { FEW_ROUNDS, semaphoreStress } from '../suites/semaphore-stress.ts';
import { clusterTarget } from '../suites/stress/targets.ts';
import { nightlyUnless } from '../suites/tiers.ts';

// GLIDE has its stress test on one server; another one here would take longer than it is worth.
const titles = Object.keys(clusters).filter((one) => !one.startsWith('GLIDE'));
for (const [i, title] of titles.entries())
  describe('Cluster', nightlyUnless(i === 1), () =>
    semaphoreStress(title, () => clusterTarget(title), i === 0 ? undefined : FEW_ROUNDS),
  );
