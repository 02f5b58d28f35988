/** A leader election candidate. It records each moment at which its term's signal says that it leads. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Holdfast } from 'holdfast';
import type { Caller } from './caller.ts';

const HEARTBEAT_MS = 20;

export function campaign(holdfast: Holdfast, caller: Caller, shutdown: AbortSignal): Promise<void> {
  const { settings, resource, record, random, nextId } = caller;
  const name = random.pick(settings.names);
  return holdfast.lead(
    name,
    async ({ signal, fencingToken: token }) => {
      const access = { id: nextId(), name, permits: 1, slots: [[0, token]] } as const;
      await resource.write({ ...access, what: 'enter' });
      // The clock is read before the signal, so a pause in between cannot lengthen the recorded term.
      for (let at = process.hrtime.bigint(); !signal.aborted; at = process.hrtime.bigint()) {
        record('leading', { id: access.id, token, t: at });
        await sleep(HEARTBEAT_MS);
      }
      await resource.write({ ...access, what: 'leave' });
    },
    { signal: shutdown, ttlMs: settings.ttlMs },
  );
}
