import type { WatchedLink } from './watched-link.ts';

/** The state of an active or pending subscription. */
export interface ChannelState {
  /** The connection on which the channel is subscribed, or is being subscribed. */
  link: WatchedLink | undefined;
  /** True while `Subscriptions` is trying to subscribe the channel. */
  subscribing: boolean;
  /** The cluster node that was tried last. */
  lastNode: string | undefined;
  /** The cluster node that ended the subscription, because the slot has another owner now. */
  droppedBy: string | undefined;
  /** True once the server has confirmed the subscription for the first time. */
  confirmed: boolean;
  /** What `subscribe` returned: settles with the first reply of the server. */
  readonly first: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export function newChannelState(): ChannelState {
  let resolve = () => {};
  let reject: (error: Error) => void = () => {};
  const first = new Promise<void>((yes, no) => {
    resolve = yes;
    reject = no;
  });
  first.catch(() => {}); // a caller may ignore the promise, and that must not be an unhandled rejection
  const unsubscribed = {
    link: undefined,
    subscribing: false,
    lastNode: undefined,
    droppedBy: undefined,
    confirmed: false,
  };
  return { ...unsubscribed, first, resolve, reject };
}
