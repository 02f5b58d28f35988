/** Acquiring by replacing an existing lease: a detached one, or one that is held under the same `identifier`. */
import type { Acquirable, HandedOver } from '../store/store.ts';
import { type Obtain, obtainGrant } from './acquire.ts';
import { cooling } from './cooldown.ts';
import { waiterFor } from './waiter.ts';

const NO_LEASE = { status: 'busy', remainingMs: -1, foreign: false } as const;

/** The same target, but its `acquire` replaces the lease `from`. */
export function replacing(stored: Acquirable, from: HandedOver): Acquirable {
  const acquire: Acquirable['acquire'] = async (request, limits, late) =>
    (await stored.adopt?.(from, request, limits, late)) ?? NO_LEASE;
  return Object.create(stored, { acquire: { value: acquire } });
}

/** Takes over the lease that is held under the request's identity, unless it has expired and is cooling down. One round trip. */
function takeHeld(stored: Acquirable, cooldownMs = 0): Obtain {
  return ({ session }, request) => {
    const from = {
      value: request.details.identity as string,
      slots: [],
      cooldownMs: request.target.cooldownMs,
    };
    const target = cooling(replacing(stored, from), request.settings, session.clock, cooldownMs);
    return waiterFor(session, request, undefined, target).start();
  };
}

/** Takes the lock if it is free, else takes it over, else waits for it, all within one deadline. */
export function takeFreeOrHeld(stored: Acquirable, cooldownMs: number): Obtain {
  return async (context, request) =>
    (await waiterFor(context.session, request).start()) ??
    (await takeHeld(stored, cooldownMs)(context, request)) ??
    (request.queues ? await obtainGrant(context, request) : undefined);
}
