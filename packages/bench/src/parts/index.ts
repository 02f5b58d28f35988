import type { Part } from '../part.ts';
import { bullmqBacklog } from './bullmq/backlog.ts';
import { bullmqLongQueue } from './bullmq/long-queue.ts';
import { bullmqWaiting } from './bullmq/waiting.ts';
import { busySemaphore } from './busy-semaphore/busy-semaphore.ts';
import { features } from './features/features.ts';
import { manyHeld } from './features/many-held.ts';
import { freeze } from './freeze/freeze.ts';
import { frozenNode } from './freeze/frozen-node.ts';
import { restart } from './freeze/restart.ts';
import { growth } from './growth.ts';
import { market } from './market/market.ts';
import { memory } from './memory.ts';
import { flood, overload } from './overload/overload.ts';
import { quorum } from './quorum.ts';
import { recovery } from './recovery.ts';
import { semaphore } from './semaphore.ts';
import { singleFlight } from './single-flight.ts';
import { threeNodes } from './three-nodes/three-nodes.ts';
import { unevenLink } from './three-nodes/uneven-link.ts';
import { tightLoop } from './tight-loop.ts';
import { otherClients, uncontended } from './uncontended.ts';
import { weight } from './weight.ts';

/** These give the headline table. */
export const defaultParts: readonly Part[] = [uncontended, overload, busySemaphore, market, weight];

export const parts: readonly Part[] = [
  ...defaultParts,
  features,
  manyHeld,
  freeze,
  restart,
  frozenNode,
  flood,
  otherClients,
  tightLoop,
  singleFlight,
  growth,
  memory,
  recovery,
  semaphore,
  quorum,
  threeNodes,
  unevenLink,
  bullmqBacklog,
  bullmqLongQueue,
  bullmqWaiting,
];

export const PART_IDS: readonly string[] = parts.map(({ id }) => id);
