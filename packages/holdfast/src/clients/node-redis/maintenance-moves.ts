/**
 * Notices when a server has moved a node-redis client to another address for maintenance. The client tells that
 * only through a diagnostics channel. A subscription to it keeps this module alive, and under Jest its whole test
 * environment, so there is one only while some client is open.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

export interface MovableClient {
  readonly isOpen?: boolean;
  on?(event: 'connect' | 'end', listener: () => void): unknown;
}

const CHANNEL = 'node-redis:connection:handoff';
const openIds = new Set<string>();
const movedIds = new Set<string>();

function onMove(event: unknown): void {
  const { clientId } = event as { clientId: string };
  if (openIds.has(clientId)) movedIds.add(clientId);
}

/** Call it once for each client. */
export function watchMoves(client: MovableClient, id: string): void {
  const onOpen = () => {
    if (openIds.size === 0) subscribe(CHANNEL, onMove);
    openIds.add(id);
  };
  if (client.isOpen) onOpen();
  client.on?.('connect', onOpen);
  client.on?.('end', () => {
    if (openIds.delete(id) && openIds.size === 0) unsubscribe(CHANNEL, onMove);
  });
}

/** Whether the client with this id has been moved since the last call. */
export function takeMove(id: string): boolean {
  return movedIds.delete(id);
}
