/** Limits how often Holdfast makes a Cluster client look up its slots, which costs a new connection. */

const MIN_INTERVAL_MS = 400;

/** By the user's client, since any number of instances may share one. */
const latest = new WeakMap<object, { readonly at: number; readonly done: Promise<unknown> }>();

/** Starts a lookup, or joins the one that has just started. Never rejects. */
export function lookUpSlots(client: object, start: () => Promise<unknown>): Promise<unknown> {
  const at = performance.now();
  const last = latest.get(client);
  if (last !== undefined && at - last.at < MIN_INTERVAL_MS) return last.done;
  const done = start().catch(() => {});
  latest.set(client, { at, done });
  return done;
}
