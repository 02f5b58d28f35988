/**
 * In an outage, the `quit()` of ioredis returns at once only if its offline queue is empty. No public method
 * takes a command back, so this edits that queue, and does nothing if a client has none.
 */

interface Queued {
  readonly command: { readonly promise: Promise<unknown>; reject(error: Error): void };
}

type Queue = Pick<Queued[], 'length' | 'shift' | 'push'>;

const queueOf = (client: object): Queue => (client as { offlineQueue?: Queue }).offlineQueue ?? [];

/** The status is no guide, since it stays `ready` for a moment after the socket has closed. */
export function isQueueing(client: object): boolean {
  return queueOf(client).length > 0;
}

/** Rejects the queued commands with these promises. The others keep their order. */
export function withdrawOffline(client: object, ours: WeakSet<Promise<unknown>>): void {
  const queue = queueOf(client);
  for (let left = queue.length; left > 0; left--) {
    const queued = queue.shift() as Queued;
    if (ours.has(queued.command.promise)) queued.command.reject(new Error('Connection is closed.'));
    else queue.push(queued);
  }
}
