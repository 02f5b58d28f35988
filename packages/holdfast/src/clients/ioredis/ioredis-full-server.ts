/**
 * Keeps the subscriber from taking the last free connection of a server at `maxclients` from the user's
 * client. The subscriber waits while the client is disconnected, but that still looks connected while a
 * refusal or a close is in transit. So a new link ends if the client is refused before its next reply.
 *
 * A waiter without a subscription is passed over. So the link ends for no other failure, and does not wait
 * for the client's handshake, which lasts as long as the server is loading.
 *
 * The client hides the refusal during most handshakes, so its socket is watched. With TLS, the server refuses
 * before the TLS handshake, which looks like any other reset.
 */
import type { Socket } from 'node:net';
import type { Emitter } from '../drops.ts';
import type { Link, LinkEvents } from '../link.ts';

const REFUSAL = '-ERR max number of clients';

/** The links that have been opened since the client's last reply. They share one set of listeners. */
interface NewLinks {
  readonly links: Set<LinkEvents>;
  stop(): void;
}

const watched = new WeakMap<Emitter, NewLinks>();

export function yieldingTo(client: Emitter, open: (events: LinkEvents) => Link) {
  return (events: LinkEvents): Link => {
    const link = open(events);
    const { links, stop } = watched.get(client) ?? watch(client);
    links.add(events);
    return {
      ...link,
      destroy() {
        if (links.delete(events) && links.size === 0) stop();
        link.destroy();
      },
    };
  };
}

function watch(client: Emitter): NewLinks {
  const links = new Set<LinkEvents>();
  let removeListeners: (() => void) | undefined;
  function stop(): void {
    removeListeners?.();
    watched.delete(client);
  }
  function finish(isRefused: boolean): void {
    const all = [...links];
    links.clear();
    stop();
    if (isRefused)
      for (const link of all) link.lost(new Error('the server has no connection for the client'));
  }
  function awaitConnection(): void {
    removeListeners?.();
    client.on('connect', awaitReply);
    removeListeners = () => client.off('connect', awaitReply);
  }
  function awaitReply(): void {
    removeListeners?.();
    const { stream } = client as { stream?: Socket };
    if (typeof stream?.on !== 'function') return; // a wrapped or mocked client
    const received = (bytes: Buffer | string) => finish(String(bytes.slice(0, REFUSAL.length)) === REFUSAL);
    const closed = () => (wasClosedAtOnce(stream) ? finish(true) : awaitConnection());
    stream.on('data', received).on('close', closed);
    removeListeners = () => stream.off('data', received).off('close', closed);
  }
  watched.set(client, { links, stop });
  awaitReply();
  return { links, stop };
}

/** A near server closes before the client has written its handshake, and Node then discards the refusal. */
function wasClosedAtOnce({ bytesRead, errored }: Socket): boolean {
  return bytesRead === 0 && (errored as NodeJS.ErrnoException | null)?.syscall === 'write';
}
