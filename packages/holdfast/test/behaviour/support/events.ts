/** Records the events of an instance and its leases. */
import { once } from 'node:events';
import type { Holdfast, HoldfastEventName, HoldfastEvents } from '../../../src/index.ts';

/** The next event of that name. */
export function nextEvent<K extends HoldfastEventName>(
  holdfast: Holdfast,
  name: K,
): Promise<HoldfastEvents[K]> {
  return new Promise((resolve) => {
    holdfast.on(name, function listener(event) {
      holdfast.off(name, listener);
      resolve(event);
    });
  });
}

/** All events of that name from now on. */
export function recorded<K extends HoldfastEventName>(holdfast: Holdfast, name: K): HoldfastEvents[K][] {
  const events: HoldfastEvents[K][] = [];
  holdfast.on(name, (event) => events.push(event));
  return events;
}

/** When (on `performance`'s clock) the signal aborted. */
export async function abortedAt(signal: AbortSignal): Promise<number> {
  if (!signal.aborted) await once(signal, 'abort');
  return performance.now();
}
