/** The controls: hand-rolled locks and semaphores with known bugs. The checks must detect each of them. */
import type { Redis } from 'ioredis';
import type { Lockable } from '../worker/subject.ts';

interface ControlSettings {
  readonly ttlMs: number;
  readonly limit: number;
  /** True for every second process, for faults that need a difference between processes. */
  readonly odd: boolean;
}

export type Control = (redis: Redis, settings: ControlSettings) => Lockable;
