/* Client for the fenced data store. */
import { sendReport } from '@holdfast/example-common/worker';
import type { WorkerEvent } from './protocol.ts';

/** The token is stale, so the lease is useless even if it still appears to be held. */
class RefusedError extends Error {
  readonly code = 'REFUSED';
}

const unanswered = new Map<number, (isRefused: boolean) => void>();
let count = 0;

export async function write(what: string, token: number): Promise<void> {
  const isRefused = await new Promise<boolean>((resolve) => {
    unanswered.set(++count, resolve);
    sendReport<WorkerEvent>({ is: 'write', write: count, what, token });
  });
  if (isRefused) throw new RefusedError(`${what}: stale fencing token`);
}

export function receive(write: number, isRefused: boolean): void {
  unanswered.get(write)?.(isRefused);
  unanswered.delete(write);
}
