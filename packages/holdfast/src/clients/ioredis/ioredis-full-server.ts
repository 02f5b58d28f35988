/**
 * Keeps the subscriber from taking the last free connection of a server at `maxclients` from the user's
 * client. The subscriber waits while the client is disconnected, but that still looks connected while a
 * refusal or a close is in transit. So a new link ends if the client's next reply is the server's refusal.
 *
 * A waiter without a subscription is passed over. So the link ends for no other failure, and does not wait
 * for the client's handshake, which lasts as long as the server is loading.
 */
import type { Socket } from 'node:net';
import type { Emitter } from '../drops.ts';
import type { Link, LinkEvents } from '../link.ts';

const REFUSAL = '-ERR max number of clients';

export function yieldingTo(client: Emitter, open: (events: LinkEvents) => Link) {
  return (events: LinkEvents): Link => {
    const link = open(events);
    const stop = onNextReply(client, (bytes) => {
      if (String(bytes.slice(0, REFUSAL.length)) === REFUSAL)
        events.lost(new Error('the server has no free connection for the client'));
    });
    return {
      ...link,
      destroy() {
        stop();
        link.destroy();
      },
    };
  };
}

/**
 * Passes on the next bytes that the client receives, on this connection or a later one. It reads the socket,
 * since the client hides a refusal during most handshakes. Returns a function that cancels this.
 */
function onNextReply(client: Emitter, then: (bytes: Buffer | string) => void): () => void {
  let removeListeners: (() => void) | undefined;
  function stop(): void {
    removeListeners?.();
    removeListeners = undefined;
  }
  function received(bytes: Buffer | string): void {
    stop();
    then(bytes);
  }
  function awaitConnection(): void {
    stop();
    client.on('connect', awaitReply);
    removeListeners = () => client.off('connect', awaitReply);
  }
  function awaitReply(): void {
    stop();
    const { stream } = client as { stream?: Socket };
    if (typeof stream?.on !== 'function') return; // a wrapped or mocked client
    if (stream.destroyed) {
      awaitConnection();
      return;
    }
    stream.on('data', received).on('close', awaitConnection);
    removeListeners = () => stream.off('data', received).off('close', awaitConnection);
  }
  awaitReply();
  return stop;
}
