type Listener = (text: string) => void;

export class Channels {
  /** One entry for each subscription: the same listener may have several. */
  private readonly subscribers = new Map<string, Set<{ readonly listener: Listener }>>();

  subscribe(channel: string, listener: Listener): () => void {
    const subscribers = this.subscribers.get(channel) ?? new Set();
    const subscriber = { listener };
    this.subscribers.set(channel, subscribers.add(subscriber));
    return () => void subscribers.delete(subscriber);
  }

  count(channel: string): number {
    return this.subscribers.get(channel)?.size ?? 0;
  }

  /** Returns the number of receivers. */
  publish(channel: string, text: string): number {
    const subscribers = [...(this.subscribers.get(channel) ?? [])];
    for (const { listener } of subscribers) listener(text);
    return subscribers.length;
  }
}
