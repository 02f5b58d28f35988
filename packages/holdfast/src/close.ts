/** Closes an instance. Running functions may finish first; then everything is released. */

import type { Instance } from './acquire/context.ts';
import { pause } from './util/deadline.ts';

/** Added to the deadline, so that a release that times out can still report that before `close` settles. */
const GRACE_MS = 50;

export async function close(instance: Instance, drainMs: number): Promise<void> {
  const { engine, room } = instance;
  if (drainMs > 0 && !engine.closed) await drain(instance, drainMs);
  engine.closed = true;
  engine.running.giveUp();
  room.evacuate();
  const ending = Promise.all(engine.leases.all().map((lease) => lease.end('closed'))).then(() =>
    engine.idle(),
  );
  // One limit for all: several commands in a row could each take up to `commandTimeoutMs`. Leases that are not released by then expire.
  await atMost(engine.commandTimeoutMs + GRACE_MS, ending);
  await room.close();
  engine.store.detach();
}

/** From now on only callers that hold something may acquire more, since a running function may need that to finish. */
async function drain({ engine, room }: Instance, drainMs: number): Promise<void> {
  engine.draining = true;
  room.evacuate(({ within }) => within.length === 0);
  // The function of a `use` whose lease has just arrived begins in this turn, and counts as running.
  await new Promise(setImmediate);
  await atMost(drainMs, engine.running.none());
}

async function atMost(ms: number, work: Promise<unknown>): Promise<void> {
  const ended = new AbortController();
  await Promise.race([work.finally(() => ended.abort()), pause(ms, ended.signal)]);
}
