import type { Client } from './client.ts';

/**
 * Whether commands for one server reach it in the order in which they are sent. An adapter declares this by
 * implementing `sendPair`.
 */
export function keepsOrder(client: Client): boolean {
  return client.sendPair !== undefined;
}
