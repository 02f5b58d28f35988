/** The controls: locks and semaphores with known faults, as people write them by hand on ioredis. The checks have to find each of them. */
import type { Redis } from 'ioredis';
import type { Lockable } from '../worker/subject.ts';

interface ControlSettings {
  readonly ttlMs: number;
  readonly limit: number;
  /** True for every second process, for faults that need a difference between processes. */
  readonly odd: boolean;
}

export type Control = (redis: Redis, settings: ControlSettings) => Lockable;
