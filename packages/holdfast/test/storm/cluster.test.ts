/**
 * The semaphore's storm in a Cluster, whose nodes each have some of the names.
 *
 * @module-tag extended
 */
import { clusters } from '../suites/clients.ts';
import { FEW_ROUNDS, semaphoreStorm } from '../suites/semaphore-storm.ts';
import { clusterPlace } from '../suites/storm/places.ts';

// GLIDE has its storm on one server; another one here would take longer than it is worth.
const titles = Object.keys(clusters).filter((one) => !one.startsWith('GLIDE'));
for (const [i, title] of titles.entries())
  semaphoreStorm(title, () => clusterPlace(title), i === 0 ? undefined : FEW_ROUNDS);
