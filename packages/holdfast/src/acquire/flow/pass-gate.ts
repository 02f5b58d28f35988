/**
 * Decides whether a request is waiting at its server's `Gate`. `acquire()` asks once, before the request's
 * first command. The waiting itself is done by a `GatedRequest`.
 *
 * While the server is *behind* (a ping is overdue), requests are gated unless they bypass the gate. During a
 * mere *burst* (many calls are unanswered), only the patient ones are, which can afford the delay
 * (`spare-time.ts`).
 */
import type { Context } from '../context.ts';
import type { Request } from '../request.ts';
import type { Gate } from './gate.ts';
import { GatedRequest } from './gated-request.ts';
import { isPatient, maxDelayMs } from './spare-time.ts';

/** Gates the request if necessary. Returns the promise of its admission, or `undefined` if it may go now. */
export function passGate({ gates, partsForCall }: Context, request: Request): Promise<void> | undefined {
  const { target, settings } = request;
  // `isManual` is set for a drop-in, whose callers have already waited at the gate.
  const gate = gates.isManual || isUrgent(request) || isFollowUp(request) ? undefined : gates.of(target.key);
  if (gate === undefined) return undefined;
  // With `localTurns`, a request that joins other local callers adds no load to the server.
  const sends = !(settings.localTurns && partsForCall().cohorts.hasQueueFor(request));
  // Counting this caller may change the gate's state, so it comes before the state is read.
  if (sends) gate.arrive(target.key);
  const mustWait = gate.state === 'behind' || (gate.state === 'burst' && isPatient(request));
  // A request is gated if it would add load while it must wait, or if it would overtake a gated caller.
  if (!(mustWait && sends) && !wouldOvertake(gate, request)) return undefined;
  const caller = new GatedRequest(request, gate, partsForCall().waiters);
  gate.gated.add(caller);
  // If the gate's state lets this request go, all gated callers go now, so that it need not overtake them.
  if (!mustWait) gate.gated.admitAll();
  return caller.admission;
}

/** Whether a gated caller wants one of the same names. `names` is set in a request for several locks. */
function wouldOvertake({ gated }: Gate, { details: { names }, target }: Request): boolean {
  return names === undefined ? gated.has(target.name) : names.some(gated.has, gated);
}

/**
 * Whether an earlier request of the same `all()` has passed the gate. If the call were gated again, it would
 * lose its place, and block the parts that it has already acquired.
 */
function isFollowUp({ details: { hooks, mode, isFirstRequest } }: Request): boolean {
  // A request of `all()` that queues has hooks. One that does not queue has the mode `retry`.
  return hooks?.isFollowUp ?? (mode === 'retry' && !isFirstRequest);
}

/**
 * Whether the request bypasses the gate. An adoption or an upgrade concerns a lease that is already running,
 * and some scheduled jobs must not be delayed (see `maxDelayMs`).
 */
function isUrgent(request: Request): boolean {
  const { details, target, session } = request;
  return details.adopts || target.goesFirst || maxDelayMs(request) <= session.commandTimeoutMs;
}
