/**
 * Keeps the subscriber from taking the last free connection of a server at `maxclients` from the user's
 * client. The subscriber waits while the client is disconnected, but that looks connected while a refusal is
 * in transit. So a new link ends if the client's next reply is that refusal. The client hides it during most
 * handshakes, so its socket is read.
 *
 * A waiter without a subscription is passed over. So the link does not wait for the client's handshake, which
 * lasts as long as the server is loading, and ends for no other failure. That includes a refusal whose text
 * is lost, as with TLS or after a failed write, since it looks like any other reset.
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

type Watchable = Emitter & { readonly options: object; readonly stream?: unknown };

/** By the client's options, which all of its wrappers share. */
const watched = new WeakMap<object, NewLinks>();

export function yieldingTo(client: Watchable, open: (events: LinkEvents) => Link) {
  return (events: LinkEvents): Link => {
    const link = open(events);
    const { links, stop } = watched.get(client.options) ?? watch(client);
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

function watch(client: Watchable): NewLinks {
  const { options } = client;
  const links = new Set<LinkEvents>();
  let removeListeners: (() => void) | undefined;
  function stop(): void {
    removeListeners?.();
    watched.delete(options);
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
    const stream = client.stream as Socket | undefined;
    if (typeof stream?.on !== 'function') return; // a wrapped or mocked client
    // Later on a connection, the text could be part of a value.
    const received = (bytes: Buffer | string) =>
      finish(stream.bytesRead === bytes.length && String(bytes).startsWith(REFUSAL));
    stream.on('data', received).on('close', awaitConnection);
    removeListeners = () => stream.off('data', received).off('close', awaitConnection);
  }
  watched.set(options, { links, stop });
  awaitReply();
  return { links, stop };
}
