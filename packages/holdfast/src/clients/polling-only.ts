/** Stands in for pub/sub in the adapter for Upstash. */

import { PollingOnlyError, type Subscriber } from './client.ts';

/** The subscriber for a client that cannot receive messages. Its waiters poll, without a warning. */
export const POLLING_ONLY: Subscriber = {
  subscribe: () => Promise.reject(new PollingOnlyError('this client waits by polling')),
  async unsubscribe() {},
  async close() {},
};
