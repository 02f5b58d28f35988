import type { AcquireOptions, HeldLease, Holdfast, UseOptions } from '../../src/index.ts';

type Use = (
  fn: (lease: { signal: AbortSignal }) => unknown,
  options?: AcquireOptions & UseOptions,
) => Promise<unknown>;

interface Usable {
  use: Use;
  tryUse: Use;
  acquire(options?: AcquireOptions): Promise<HeldLease>;
  tryAcquire(options?: AcquireOptions): Promise<HeldLease | undefined>;
}

/** Each way to hold the name `job` exclusively. */
export const USABLES: [string, (holdfast: Holdfast) => Usable][] = [
  ['a lock', (one) => one.lock('job')],
  ['a lock with local turns', (one) => one.lock('job', { localTurns: true })],
  ['a semaphore', (one) => one.semaphore('job', { limit: 1 })],
  ['a write lock', (one) => one.readWrite('job').write],
  ['a set of locks', (one) => one.all(['job', 'till'])],
  ['a set with a semaphore', (one) => one.all(['job', one.semaphore('total', { limit: 2 })])],
];
