/**
 * How the dashboard and the search for deadlocks send their commands: with a timeout, since most clients would wait forever for a server
 * that has stopped responding, and in batches of a bounded size.
 */
import type { Client } from '../clients/client.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../options/settings.ts';
import { monotonicClock } from '../util/clock.ts';
import { DeadlineError, Deferred } from '../util/deadline.ts';

export type Sender = Pick<Client, 'send' | 'cluster'>;

export function senderOf(client: Sender): Sender {
  return { cluster: client.cluster, send: (command) => withTimeout(client.send(command)) };
}

export async function withTimeout<T>(request: Promise<T>): Promise<T> {
  const reply = new Deferred(monotonicClock.now() + DEFAULT_COMMAND_TIMEOUT_MS);
  request.then(
    (value) => reply.resolve(value),
    (error: unknown) => reply.reject(error),
  );
  try {
    return (await reply.promise) as T;
  } catch (error) {
    throw error instanceof DeadlineError ? new Error('Redis is not responding') : error;
  }
}

/** The keys in one batch: few enough not to delay the application's own commands on a shared connection. */
const BATCH_SIZE = 500;

/**
 * Reads one batch at a time. In a Cluster each key gets its own command, because a command cannot span slots.
 */
export async function inBatches(
  { cluster }: Sender,
  keys: readonly string[],
  read: (keys: readonly string[]) => Promise<void>,
): Promise<void> {
  for (let from = 0; from < keys.length; from += BATCH_SIZE) {
    const batch = keys.slice(from, from + BATCH_SIZE);
    await (cluster ? Promise.all(batch.map((key) => read([key]))) : read(batch));
  }
}
