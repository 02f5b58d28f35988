/** The documented guarantees of `transact`, as checks of what its callers saw against what the server has. */
import { SLACK_MS, type Violation, type Violations } from '../invariants.ts';
import { cooldownFor, SETTLED_MS } from '../model.ts';
import { isStopping } from '../stopping.ts';
import { ACCOUNTS, type Balances, OPENING_BALANCE, type TransactionLog, type Transfer } from './log.ts';

const TOTAL = ACCOUNTS.length * OPENING_BALANCE;
/** Stalls that total less than this cannot end the shortest lease or command. */
const HARMLESS_MS = 80;

const sumOf = (balances: Balances): number => Object.values(balances).reduce((sum, one) => sum + one, 0);

const isCalm = ({ history }: TransactionLog, to: number): boolean =>
  history.faults.every(({ from }) => from > to) && history.stalledMs(history.from, to) < HARMLESS_MS;

const wasClosed = ({ history }: TransactionLog, { instance, to }: Transfer): boolean =>
  history.closes.some((close) => close.instance === instance && close.from <= to);

function* money({ transfers, balances }: TransactionLog): Violations {
  if (sumOf(balances) !== TOTAL) yield ['money is not conserved', JSON.stringify(balances)];
  for (const { id, read, names } of transfers)
    if (read && names.length > 1 && sumOf(read) !== TOTAL) yield ['a snapshot has the wrong total', `#${id}`];
}

/** Replays the entries in the server's order: each must have read what the ones before it left. */
function* serializability({ entries, balances }: TransactionLog): Violations {
  const replayed = Object.fromEntries(ACCOUNTS.map((account) => [account, OPENING_BALANCE]));
  for (const { id, read, written } of entries) {
    if (Object.entries(read).some(([account, balance]) => replayed[account] !== balance))
      yield ['writes rest on a stale read', `#${id}`];
    Object.assign(replayed, written);
  }
  if (ACCOUNTS.some((account) => replayed[account] !== balances[account]))
    yield ['writes were applied in part', JSON.stringify({ replayed, balances })];
}

function* stopping({ history, transfers }: TransactionLog): Violations {
  // An eviction or a takeover has no cooldown.
  if (history.evictions.length > 0) return;
  const { cooldownMs } = history.scenario;
  for (const { id, stopped, names, options, request } of transfers) {
    if (stopped === undefined || request.identifier !== undefined) continue;
    for (const other of transfers.filter((one) => one.names.some((name) => names.includes(name))))
      if (other.runs.some((at) => isStopping(history, stopped, { ...options, cooldownMs }, at)))
        yield ['a function began beside one that was stopping', `#${other.id} beside #${id}`];
  }
}

function* atMostOnce({ transfers }: TransactionLog): Violations {
  for (const { id, runs, outcome } of transfers)
    if (runs.length > 1 || (runs.length === 0 && outcome === 'resolved'))
      yield [`the function ran ${runs.length} times`, `#${id}`];
}

function* applications(log: TransactionLog): Violations {
  for (const transfer of log.transfers) {
    const { id, method, outcome } = transfer;
    const applied = log.entries.filter((entry) => entry.id === id).length;
    if (!possibleApplications(transfer).includes(applied))
      yield [`${method}() wrote ${applied} times, outcome: ${outcome}`, `#${id}`];
    if (applied > 0 && hadEnded(log, transfer)) yield [`${method}() wrote after its lease ended`, `#${id}`];
  }
}

function possibleApplications({ wrote, outcome }: Transfer): number[] {
  if (wrote === undefined) return [0];
  if (outcome === 'ConnectionError') return [0, 1];
  return outcome === 'resolved' || outcome === 'GuardedWriteError' ? [1] : [0];
}

/** Whether the lease had certainly ended when the function returned. */
function hadEnded({ history }: TransactionLog, { wrote, names, token }: Transfer): boolean {
  if (wrote === undefined) return false;
  const evicted = history.evictions.some((one) => one.released && one.token === token && one.to < wrote.at);
  return wrote.wasLost || (evicted && names.includes('main'));
}

function* outcomes(log: TransactionLog): Violations {
  for (const transfer of log.transfers)
    if (!isPossible(log, transfer))
      yield [`${transfer.method}() ended with an unfounded "${transfer.outcome}"`, `#${transfer.id}`];
}

function isPossible(log: TransactionLog, transfer: Transfer): boolean {
  const { history, transfers } = log;
  const { request, method, runs, to } = transfer;
  const isDisturbed = history.disturbedMs(history.from, to) > 0;
  switch (transfer.outcome) {
    case 'resolved':
      return method === 'outer' || request.end === 'write' || request.end === 'readOnly';
    case 'thrown':
      return true;
    case 'GuardedWriteError':
      return request.end === 'badWrite';
    case 'aborted':
    case 'QueueFullError':
      return runs.length === 0;
    case 'AcquireTimeoutError':
      return runs.length === 0 && (isDisturbed || transfers.some((one) => one !== transfer && one.from < to));
    case 'DeadlockError':
      return runs.length === 0 && transfers.some((one) => one.method === 'outer');
    case 'ClosedError':
      return wasClosed(log, transfer);
    case 'ConnectionError':
      return isDisturbed || wasClosed(log, transfer) || mayEnd(log, transfer);
    case 'LeaseLostError':
      return !isCalm(log, to) || wasClosed(log, transfer) || mayEnd(log, transfer);
    default:
      return false;
  }
}

/** Whether an option, an operator or a caller with the same identifier may have ended the lease. */
function mayEnd({ history, transfers }: TransactionLog, { options }: Transfer): boolean {
  if (options.renew === false || options.maxHoldMs !== undefined) return true;
  return history.evictions.length > 0 || transfers.filter(({ request }) => request.identifier).length > 1;
}

/** Until when the call may keep others out, on a healthy network. */
function takenUntil(log: TransactionLog, transfer: Transfer): number {
  const { to, options, outcome } = transfer;
  const { cooldownMs } = log.history.scenario;
  const mayCoolDown = options.renew === false || outcome !== 'resolved';
  // `close()` leaves the lease of a running function to expire.
  if (outcome === 'ConnectionError' || (mayCoolDown && wasClosed(log, transfer))) return Infinity;
  return to + Math.max(options.minHoldMs ?? 0, mayCoolDown ? cooldownFor({ ...options, cooldownMs }) : 0);
}

function* handOffs(log: TransactionLog): Violations {
  for (const waiter of log.transfers) {
    const waitedUntil = waiter.runs[0] ?? waiter.to;
    if (waiter.names.length > 1 || !isCalm(log, waitedUntil)) continue;
    const taken = log.transfers
      .filter((one) => one !== waiter && one.names.includes(waiter.names[0] as string))
      // A waiting all() holds some of its locks.
      .map((one) => ({
        from: one.names.length > 1 ? one.from : (one.runs[0] ?? one.to),
        to: takenUntil(log, one),
      }))
      .concat({ from: waitedUntil, to: Infinity })
      .sort((a, b) => a.from - b.from);
    let freeSince = waiter.from;
    for (const { from, to } of taken) {
      if (log.history.healthyMs(freeSince, from) > SETTLED_MS + SLACK_MS)
        yield ['waited for a free lock', `#${waiter.id}`];
      freeSince = Math.max(freeSince, to);
    }
  }
}

function* leftovers(log: TransactionLog): Violations {
  for (const key of log.history.persistentKeys) yield ['a key never expires', key];
  for (const { name, from, to } of log.leftTaken)
    if (
      isCalm(log, to) &&
      log.transfers.every((one) => !one.names.includes(name) || takenUntil(log, one) < from)
    )
      yield ['still taken after all calls had settled', name];
}

/** A drain has nothing to wait for once the calls of its instance have settled. */
function* drains(log: TransactionLog): Violations {
  for (const { instance, from, to } of log.history.closes) {
    const ends = log.transfers.filter((one) => one.instance === instance).map((one) => one.to);
    if (log.history.healthyMs(Math.max(from, ...ends), to) > log.history.scenario.commandTimeoutMs + SLACK_MS)
      yield ['close() waited after all calls had settled', `i${instance}`];
  }
}

const INVARIANTS = [
  money,
  stopping,
  serializability,
  atMostOnce,
  applications,
  outcomes,
  handOffs,
  leftovers,
  drains,
];

export function transactionViolationsOf(log: TransactionLog): Violation[] {
  return INVARIANTS.flatMap((invariant) => [...invariant(log)]);
}
