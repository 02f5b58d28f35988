/* Writes to the data of the company, which refuses a fencing token that is older than one before. */
import { tell } from '@holdfast/example-common/worker';
import type { Happening } from './protocol.ts';

/** Held or not, the lease is of no use any more. */
class RefusedError extends Error {
  readonly code = 'REFUSED';
}

const unanswered = new Map<number, (isRefused: boolean) => void>();
let count = 0;

export async function write(what: string, token: number): Promise<void> {
  const isRefused = await new Promise<boolean>((resolve) => {
    unanswered.set(++count, resolve);
    tell<Happening>({ is: 'write', write: count, what, token });
  });
  if (isRefused) throw new RefusedError(`${what}: stale fencing token`);
}

export function hear(write: number, isRefused: boolean): void {
  unanswered.get(write)?.(isRefused);
  unanswered.delete(write);
}
