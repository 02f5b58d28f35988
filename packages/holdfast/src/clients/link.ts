/**
 * A "link" is one subscriber connection. Each adapter implements `Link` for its client library, and
 * `subscriptions.ts` does the reconnecting for all of them. The functions here interpret a link's errors.
 */

import { classify, isServerFull } from '../failure/classify.ts';

/**
 * A subscriber connection that is discarded when it breaks. The client library never reconnects it, resends
 * on it or queues for it, so all libraries behave alike. `subscriptions.ts` opens the next one.
 */
export interface Link {
  /** Resolves when the connection is established, and rejects when it has failed. */
  readonly ready: Promise<unknown>;
  subscribe(channel: string): Promise<unknown>;
  unsubscribe(channel: string): Promise<unknown>;
  ping(): Promise<unknown>;
  /** Closes the connection, even while it is connecting. Never throws, and may be called again. */
  destroy(): void;
}

export interface LinkEvents {
  message(channel: string, text: string): void;
  /** The connection is broken, or may have missed messages. Only the first call counts. */
  lost(error: Error): void;
  /** The server ended the subscription of this channel. The connection itself still works. */
  dropped(channel: string): void;
}

/**
 * Opens a link. `address` is the `host:port` of a cluster node, as the cluster names it, or `undefined` for
 * the address of the user's client.
 */
export type OpenLink = (address: string | undefined, events: LinkEvents) => Link;

/**
 * The address in an error like `MOVED 3999 127.0.0.1:6381`. The server leaves out the host if it is its own.
 */
export function movedTo(error: unknown): string | undefined {
  return error instanceof Error ? /^MOVED \d+ (\S*:\d+)/.exec(error.message)?.[1] : undefined;
}

/** Whether the error is permanent: no permission, a wrong password, an unknown command. */
export function isPermanentRefusal(error: unknown): boolean {
  return classify(error).kind === 'refused' && !isServerFull(error);
}
