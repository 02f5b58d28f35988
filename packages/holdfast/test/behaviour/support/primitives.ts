/** Locks, semaphores and read-write locks behind one interface, each with room for a single holder. */
import type { AcquireOptions, Holdfast, Lease } from '../../../src/index.ts';

export interface Exclusive {
  acquire(options?: AcquireOptions): Promise<Lease>;
  tryAcquire(options?: AcquireOptions): Promise<Lease | undefined>;
  use<T>(fn: (lease: Lease) => T, options?: AcquireOptions): Promise<Awaited<T>>;
}

interface Primitive {
  readonly kind: string;
  /** The word in the key of its queue. */
  readonly queue: string;
  of(holdfast: Holdfast, name: string): Exclusive;
  /** How long the server keeps the current lease. */
  serverMs(holdfast: Holdfast, name: string): Promise<number | undefined>;
}

export const PRIMITIVES: readonly Primitive[] = [
  {
    kind: 'lock',
    queue: 'queue',
    of: (holdfast, name) => holdfast.lock(name) as Exclusive,
    serverMs: async (holdfast, name) => (await holdfast.inspect(name)).remainingMs,
  },
  {
    kind: 'semaphore',
    queue: 'waiters',
    of: (holdfast, name) => holdfast.semaphore(name, { limit: 1 }) as Exclusive,
    serverMs: async (holdfast, name) => (await holdfast.semaphore(name).inspect()).leases[0]?.remainingMs,
  },
  {
    kind: 'read-write lock',
    queue: 'turns',
    of: (holdfast, name) => holdfast.readWrite(name).write as Exclusive,
    serverMs: async (holdfast, name) => (await holdfast.readWrite(name).inspect()).leases[0]?.remainingMs,
  },
];
