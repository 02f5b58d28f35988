/**
 * Takes over a lease that another process has detached. It works like an acquire that replaces the detached lease's value on the server by
 * a new one.
 */
import { tryOnce, type Wanted } from '../acquire/acquire.ts';
import type { Context } from '../acquire/context.ts';
import { cooling } from '../acquire/cooldown.ts';
import { NotAdoptedError } from '../errors.ts';
import { assertSameKey, type Detached, parseDetached } from '../lease/detached.ts';
import { Hold } from '../lease/hold.ts';
import { Lease } from '../lease/lease.ts';
import { SemaphoreLease } from '../lease/semaphore-lease.ts';
import type { LeaseSettings } from '../options.ts';
import type { Granted } from '../protocol/grant.ts';
import type { Acquirable } from '../store/store.ts';
import { ReadWriteLease, UpgradeableLease, WriteLease } from './read-write-lease.ts';

type Adopted = Pick<Wanted<Lease>, 'target' | 'lease'>;

export async function adopt(context: Context, text: unknown, settings: LeaseSettings): Promise<Lease> {
  const detached = parseDetached(text);
  const { session, waiters, heartbeat } = context;
  const { target, lease } = adoptedBy(context, detached, settings);
  assertSameKey(detached, target.key);
  session.assertOpen(target, []);
  heartbeat.renew();
  const wanted = { session, waiters, target, settings, signal: undefined, within: [], lease };
  const adopted = await tryOnce(wanted);
  if (adopted === undefined) throw new NotAdoptedError(target);
  Lease.holdOf(adopted).isWork();
  return adopted;
}

function adoptedBy(context: Context, detached: Detached, settings: LeaseSettings): Adopted {
  const { session } = context;
  const { kind, name, mode, permits, slots, cooldownMs } = detached;
  const cooled = (target: Acquirable) =>
    cooling(target, settings, session.clock, kind === 'lock' ? cooldownMs : 0);
  const hold = (target: Acquirable, granted: Granted) => new Hold(session, cooled(target), granted, settings);
  if (kind === 'lock') {
    const stored = session.store.lock(name);
    const lease = (granted: Granted) => new Lease(hold(stored, granted));
    return { target: cooled(moving(stored, detached)), lease };
  }
  if (kind === 'semaphore') {
    const rules = { limit: undefined, slots: slots.length > 0, limitDiffers: () => {} };
    const stored = session.store.semaphore(name, rules).permits(permits);
    const lease = (granted: Granted) => new SemaphoreLease(hold(stored, granted), permits, granted.slots);
    return { target: cooled(moving(stored, detached)), lease };
  }
  const stored = session.store.readWrite(name);
  const side = stored.side(mode);
  const Kind = { read: ReadWriteLease, upgradeable: UpgradeableLease, write: WriteLease }[mode];
  const lease = (granted: Granted) =>
    new Kind({ context, stored, side, target: cooled(side), granted, settings });
  return { target: cooled(moving(side, detached)), lease };
}

/**
 * The same target, but its `acquire` adopts the detached lease. Its `release` undoes that if the caller has given up in the meantime, so
 * the lease can be adopted again.
 */
function moving(target: Acquirable, { lease, slots }: Detached): Acquirable {
  const from = { value: lease, slots };
  const acquire: Acquirable['acquire'] = async (request, limits, late) =>
    (await target.adopt?.(from, request, limits, late)) ?? NO_LEASE;
  const release: Acquirable['release'] = async (value, limits) =>
    (await target.unadopt?.(from, value, limits)) ?? 'expired';
  return Object.create(target, { acquire: { value: acquire }, release: { value: release } });
}

const NO_LEASE = { status: 'busy', remainingMs: -1, foreign: false } as const;
