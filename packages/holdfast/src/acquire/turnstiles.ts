/** Bounds how many callers of this process do the same thing at once. The others wait here, in FIFO order. */
import type { Subject } from '../errors.ts';
import { withResolvers } from '../util/resolvers.ts';

interface Turnstile {
  /** What a caller inside last had to wait for, for the timeout of one outside. */
  obstacle?: Subject & { readonly key: string };
  readonly createdAt: number;
  /** When a caller last got a part, or left after a reply. */
  repliedAt: number;
  /** When the wait of a caller last ran out. */
  timedOutAt: number;
  inside: number;
  readonly waiting: Set<() => void>;
}

export interface Passage {
  readonly shared: Omit<Turnstile, 'inside'>;
  /** Set unless the caller may go on at once. */
  readonly opens: Promise<void> | undefined;
  /** Makes room for the next caller, or gives up the wait. Only the first call counts. */
  leave(): void;
}

export class Turnstiles {
  private readonly byKey = new Map<string, Turnstile>();

  enter(key: string, capacity: number, now: number): Passage {
    const turnstile: Turnstile = this.byKey.get(key) ?? {
      createdAt: now,
      repliedAt: -Infinity,
      timedOutAt: -Infinity,
      inside: 0,
      waiting: new Set(),
    };
    this.byKey.set(key, turnstile);
    const { promise, resolve } = withResolvers<void>();
    const isFull = turnstile.inside >= Math.max(1, capacity);
    if (isFull) turnstile.waiting.add(resolve);
    else turnstile.inside++;
    let hasLeft = false;
    const leave = () => {
      if (hasLeft) return;
      hasLeft = true;
      if (turnstile.waiting.delete(resolve)) return;
      const [next] = turnstile.waiting;
      if (next === undefined) turnstile.inside--;
      else if (turnstile.waiting.delete(next)) next();
      if (turnstile.inside === 0) this.byKey.delete(key);
    };
    return { shared: turnstile, opens: isFull ? promise : undefined, leave };
  }
}
