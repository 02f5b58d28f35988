/** The outages of a server, as each kind of client experiences them. Each lasts for 12 s. */
import type { Congestion } from './congestion.ts';

export const OUTAGE_MS = 12_000;

/** Until when a client queues commands after it has lost its connection. */
export const CLIENTS = {
  'queues until the server is ready': 'ready', // ioredis
  'queues until it is connected': 'connected', // node-redis
  'queues nothing': 'never', // GLIDE, and the others without their offline queue
} as const;
export type QueuesUntil = (typeof CLIENTS)[keyof typeof CLIENTS];

function disconnect(world: Congestion, queues: QueuesUntil, ms: number): void {
  world.disconnect(ms);
  if (queues !== 'never') return;
  world.rejection = new Error('The client is offline');
  setTimeout(() => {
    world.rejection = undefined;
  }, ms);
}

const restart = (downMs: number) => (world: Congestion, queues: QueuesUntil) => {
  for (const { model } of world.servers) model.flushScripts();
  world.refuse('LOADING', OUTAGE_MS);
  disconnect(world, queues, queues === 'ready' ? OUTAGE_MS : downMs);
};

export const OUTAGES = {
  'a stall': (world) => world.stall(OUTAGE_MS),
  'a lost connection': (world, queues) => disconnect(world, queues, OUTAGE_MS),
  'a restart with LOADING': restart(100),
  'five seconds of downtime, then LOADING': restart(5_000),
  // Redis is silent until a script has reached `busy-reply-threshold`.
  'a long script with BUSY': (world) => {
    world.stall(5_000);
    world.refuse('BUSY', OUTAGE_MS);
  },
  'a failover with READONLY': (world, queues) => {
    disconnect(world, queues, 100);
    world.refuse('READONLY', OUTAGE_MS);
  },
  NOREPLICAS: (world) => world.refuse('NOREPLICAS', OUTAGE_MS),
} satisfies Record<string, (world: Congestion, queues: QueuesUntil) => void>;
