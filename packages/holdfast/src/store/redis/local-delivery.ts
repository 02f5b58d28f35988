/**
 * If a release hands the lock to a waiter of the same process, the reply to the release tells that waiter.
 * Nothing is published, and no second connection has to be read. See decision 9.
 */

import type { Client, Subscriber, SubscriberEvents } from '../../clients/client.ts';
import { realImmediate } from '../../util/real-timers.ts';
import type { CallLimits, ReleaseReply } from '../target.ts';
import { texts } from './replies.ts';

export interface Served {
  readonly status: string;
  /** False if the queue was too long for one call. */
  readonly isAll: boolean;
  readonly reply: ReleaseReply;
}

export class LocalDelivery {
  private events: SubscriberEvents | undefined;
  /** One notice covers all releases of a turn of the event loop, since each visits all waiters. */
  private isNoticeDue = false;

  constructor(private readonly client: Client) {}

  /**
   * Called while this process has waiters. They learn of this process's releases even without a subscriber
   * connection.
   */
  async listen(events: SubscriberEvents): Promise<Subscriber> {
    this.events = events;
    const subscriber = await this.client.openSubscriber(events);
    return {
      subscribe: (channel) => subscriber.subscribe(channel),
      unsubscribe: (channel) => subscriber.unsubscribe(channel),
      reconnect: (channel) => subscriber.reconnect?.(channel),
      close: () => {
        if (this.events === events) this.events = undefined;
        return subscriber.close();
      },
    };
  }

  /**
   * True while this process may have waiters. Then a release names their channel, and its reply contains what
   * would have been published there.
   */
  get mayHaveWaiters(): boolean {
    return this.events !== undefined;
  }

  tell(channel: string, texts: readonly string[]): void {
    for (const text of texts) this.events?.message(channel, text);
  }

  /**
   * Follows a release that named no channel. Callers whose first requests were in flight may have joined the
   * queue before it, and it has then served or dropped them without a message. Their replies may be in the
   * same read as that of the release, so they become waiters only later in this turn of the event loop.
   */
  private releasedUnannounced(reply: string): void {
    if (this.isNoticeDue || !(reply === 'given' || this.events)) return;
    this.isNoticeDue = true;
    realImmediate(() => {
      this.isNoticeDue = false;
      this.events?.resubscribed();
    });
  }

  /**
   * Reads the reply to a lock's release. One of several words is a grant to a waiter of this process.
   * @param channel the channel that the release has named, if any
   */
  released(reply: string, channel?: string): ReleaseReply | 'more' {
    if (!channel) this.releasedUnannounced(reply);
    else if (reply.includes(' ')) {
      this.tell(channel, [reply]);
      return 'given';
    }
    return reply as ReleaseReply | 'more';
  }

  /**
   * Runs a release whose reply may contain a grant. If the reply may have been lost, all waiters of this
   * process poll, as after a lost message.
   */
  async watchRelease<T>(limits: CallLimits, release: (limits: CallLimits) => Promise<T>): Promise<T> {
    const { drops } = this.client;
    const { deadlineAt, isCancelled, isAbandoned, refused } = limits;
    let sure = true;
    const resent = () => {
      sure = false;
      limits.resent?.();
    };
    try {
      return await release({ deadlineAt, isCancelled, isAbandoned, refused, resent });
    } catch (error) {
      sure = false;
      throw error;
    } finally {
      if (!sure || this.client.drops !== drops) this.events?.resubscribed();
    }
  }

  /**
   * The same for a semaphore or read-write lock. After the first three fields of the reply come the messages
   * to waiters of this process.
   * @param release gets the channel that it has to name
   */
  served(
    channel: string,
    limits: CallLimits,
    release: (own: string, limits: CallLimits, late?: (raw: unknown) => void) => Promise<unknown>,
  ): Promise<Served> {
    // Usually this process has no waiters.
    if (!this.mayHaveWaiters)
      return release('', limits).then((raw) => {
        const served = servedAs(texts(raw));
        this.releasedUnannounced(served.reply);
        return served;
      });
    const deliver = (raw: unknown): Served => {
      const fields = texts(raw);
      this.tell(channel, fields.slice(3));
      return servedAs(fields);
    };
    return this.watchRelease(limits, (its) => release(channel, its, deliver).then(deliver));
  }
}

function servedAs([status = '', served, given]: readonly string[]): Served {
  const reply = served === 'mute' ? 'mute' : Number(given) > 0 ? 'given' : 'released';
  return { status, isAll: served !== 'more', reply };
}
