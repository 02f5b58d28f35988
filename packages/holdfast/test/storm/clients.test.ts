/**
 * The semaphore's storm, by each client on the machine's own server.
 *
 * @module-tag extended
 */

import { test } from 'vitest';
import { type ClientName, clients } from '../suites/clients.ts';
import { glide } from '../suites/glide.ts';
import { FEW_ROUNDS, semaphoreStorm } from '../suites/semaphore-storm.ts';
import { serverPlace } from '../suites/storm/places.ts';

for (const [i, title] of (Object.keys(clients) as ClientName[]).entries())
  semaphoreStorm(title, () => serverPlace([title, title, title, title]), i === 0 ? undefined : FEW_ROUNDS);

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
