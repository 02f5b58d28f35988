type Listener = (text: string) => void;

export class Channels {
  /** One entry for each subscription: the same listener may have several. */
  private readonly ears = new Map<string, Set<{ readonly hear: Listener }>>();

  subscribe(channel: string, hear: Listener): () => void {
    const ears = this.ears.get(channel) ?? new Set();
    const ear = { hear };
    this.ears.set(channel, ears.add(ear));
    return () => void ears.delete(ear);
  }

  count(channel: string): number {
    return this.ears.get(channel)?.size ?? 0;
  }

  /** Returns the number of receivers. */
  publish(channel: string, text: string): number {
    const ears = [...(this.ears.get(channel) ?? [])];
    for (const { hear } of ears) hear(text);
    return ears.length;
  }
}
