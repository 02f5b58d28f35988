/**
 * The documented guarantees of `singleFlight`, `forget` and `lead`. As for locks, checks on time discount
 * stalls.
 */
import type { Span } from '../history.ts';
import { SLACK_MS, type Violation, type Violations } from '../invariants.ts';
import { CLOCK_MS, cooldownFor, SETTLED_MS } from '../model.ts';
import { UNMEASURED_MS } from '../stall-meter.ts';
import { isStopping } from '../stopping.ts';
import type { Call, RecipeLog, Run, Tenure } from './log.ts';

const DEFAULT_WAIT_MS = 17_000;
/** A round trip that is too short for the stall meter to notice. */
const ROUND_TRIP_MS = 60;

const overlap = (a: Span, b: Span) => a.from < b.to && b.from < a.to;
const throws = ({ call }: Run) => call.request.end === 'throw';
const waitOf = ({ request }: Call) => request.waitMs ?? DEFAULT_WAIT_MS;

/** Simulated time has no noise, so it needs much less of an allowance. */
const allowing = ({ history }: RecipeLog, ms: number) => (history.topology === 'memory' ? 2 * CLOCK_MS : ms);

const closedAt = ({ history }: RecipeLog, { instance }: { instance: number }) =>
  history.closes.find((close) => close.instance === instance)?.from ?? Infinity;

const isEvicted = ({ history }: RecipeLog, { token }: Tenure) =>
  history.evictions.some((eviction) => eviction.token === token);

/** Whether the run still had its lease when it published. */
const keptLease = (log: RecipeLog, run: Run) => run.lostAt === Infinity && !isEvicted(log, run);

/** Whether no command can have timed out and no lease can have expired, up to this time. */
function calmUntil({ history }: RecipeLog, to: number): boolean {
  return !history.faults.some(({ from }) => from < to) && history.stalledMs(history.from, to) < 100;
}

/**
 * The runs whose result the call may have got. A `ResultError` from another process does not name its run.
 */
function resultsOf({ runs }: RecipeLog, { outcome, source, to }: Call): Run[] {
  if (outcome !== 'value' && outcome !== 'ResultError') return [];
  if (source !== undefined) return [source];
  return outcome === 'value' ? [] : runs.filter((run) => run.call.request.end === 'bigint' && run.to < to);
}

function* exclusion(log: RecipeLog): Violations {
  for (const [what, all] of [
    ['runs', log.runs],
    ['terms', log.terms],
  ] as const) {
    const tenures: Tenure[] = all.filter((one) => !isEvicted(log, one));
    for (const [i, { id, beside, token }] of tenures.entries()) {
      if (beside.some((other) => !isEvicted(log, other))) yield [`two ${what} overlap`, id];
      if (token <= (tenures[i - 1]?.token ?? 0)) yield [`the tokens of ${what} do not grow`, id];
    }
  }
}

function* stopping(log: RecipeLog): Violations {
  const { history, runs, terms } = log;
  for (const run of runs.filter((one) => !isEvicted(log, one)))
    for (const { id, from } of runs)
      if (isStopping(history, { ...run, abortedAt: run.lostAt }, history.scenario.options, from))
        yield ['a run began beside one that was stopping', `${id} beside ${run.id}`];
  for (const term of terms)
    for (const { id, from } of terms)
      if (isStopping(history, term, term.campaign, from))
        yield ['a term began beside one that was stopping', `${id} beside ${term.id}`];
}

function* outcomes(log: RecipeLog): Violations {
  for (const call of log.calls) {
    if (!isPossible(log, call)) yield [`singleFlight ended with an unfounded "${call.outcome}"`, call.id];
    if (call.outcome === 'value' && log.calls.some((other) => other !== call && other.value === call.value))
      yield ['two callers share one copy of a result', call.id];
  }
  for (const forget of log.forgets) {
    const isOutage = forget.error === 'ConnectionError' && !calmUntil(log, forget.to);
    if (forget.error !== undefined && !isOutage && closedAt(log, forget) > forget.to)
      yield [`forget ended with an unfounded "${forget.error}"`, forget.id];
  }
}

function isPossible(log: RecipeLog, call: Call): boolean {
  const { source, to, instance } = call;
  const { runs, history } = log;
  switch (call.outcome) {
    case 'value':
      return (
        source !== undefined &&
        source.to < source.lostAt &&
        ['return', 'hang'].includes(source.call.request.end)
      );
    case 'ResultError':
      // The runner gets its value with the error.
      return (
        resultsOf(log, call).length > 0 && (source !== undefined || !runs.some((run) => run.call === call))
      );
    case 'thrown':
      // The first failure stays in its process.
      return (
        source?.instance === instance ||
        runs.some((run) => run.from < (source?.from ?? 0) && (throws(run) || run.lostAt < Infinity))
      );
    case 'LeaseLostError':
      return runs.some(
        (run) =>
          run.lostAt < Infinity &&
          run.from < to &&
          (run.instance === instance || history.scenario.options.maxHoldMs),
      );
    case 'ConnectionError':
      return closedAt(log, call) <= to || history.disturbedMs(history.from, to) > 0 || waitOf(call) === 0;
    case 'ClosedError':
      return closedAt(log, call) <= to;
    default:
      return call.outcome === 'aborted' || call.outcome === 'AcquireTimeoutError';
  }
}

function* repeats(log: RecipeLog): Violations {
  const { history, runs, forgets } = log;
  const { keepMs, ttlMs } = history.scenario.options;
  for (const [i, again] of runs.entries())
    for (const done of runs.slice(0, i)) {
      if (done.call === again.call) yield ["one caller's function ran twice", again.id];
      if (throws(done) || !keptLease(log, done)) continue;
      if (history.disturbedMs(done.from, again.from) > ttlMs / 3) continue;
      // A forget also applies to a lease that was granted, although its function has not started yet.
      const forgottenAt = forgets
        .filter(({ to }) => history.healthyMs(to, done.from) < allowing(log, SETTLED_MS))
        .map(({ from }) => from);
      const validUntil = Math.min(done.to + keepMs, ...forgottenAt);
      const marginMs = allowing(log, SETTLED_MS) + history.disturbedMs(history.from, again.from);
      if (again.call.from + marginMs < validUntil)
        yield ['a function that had returned was run again', `${again.id} after ${done.id}`];
    }
}

function* ages(log: RecipeLog): Violations {
  const { history } = log;
  for (const call of log.calls) {
    // The age is accurate to the runner's last round trip before the run.
    const isTooOld = (run: Run) =>
      call.from - run.to - history.scenario.options.keepMs >
      allowing(log, ROUND_TRIP_MS) +
        history.disturbedMs(history.from, run.from) +
        history.stalledMs(run.from, call.to);
    const results = resultsOf(log, call);
    if (results.length > 0 && results.every(isTooOld)) yield ['a result was older than keepMs', call.id];
    const { outcome, source } = call;
    if (outcome === 'thrown' && source && history.healthyMs(source.to, call.from) > allowing(log, SETTLED_MS))
      yield ['a later caller got an old failure', call.id];
  }
}

function* forgetting(log: RecipeLog): Violations {
  // Calls in one instant of simulated time count as concurrent.
  const tickMs = log.history.topology === 'memory' ? 0.5 : 0;
  const { options, commandTimeoutMs } = log.history.scenario;
  const triesMs = (run: Run) => (throws(run) ? commandTimeoutMs : options.ttlMs);
  for (const call of log.calls)
    for (const forget of log.forgets.filter(
      ({ error, to }) => error === undefined && to + tickMs < call.from,
    )) {
      // The runner's process serves its own callers if their wait or its lease ends before the server
      // replies.
      const mayBeUnaware = (run: Run) =>
        run.instance === call.instance &&
        forget.instance !== call.instance &&
        call.to + CLOCK_MS >=
          Math.min(run.lostAt, run.to + triesMs(run), call.from + waitOf(call), closedAt(log, run));
      const results = call.outcome === 'thrown' ? [call.source as Run] : resultsOf(log, call);
      if (results.length > 0 && results.every((run) => run.from < forget.from && !mayBeUnaware(run)))
        yield [
          `a caller got a forgotten ${call.outcome === 'thrown' ? 'failure' : 'result'}`,
          `${call.id} after ${forget.id}`,
        ];
    }
}

function* secondFailure(log: RecipeLog): Violations {
  const { history, runs, calls } = log;
  const waitedFor = (call: Call, { to }: Run) => history.healthyMs(call.from, to) > allowing(log, SETTLED_MS);
  for (const [i, second] of runs.entries()) {
    const first = runs[i - 1];
    if (first === undefined || ![first, second].every((run) => throws(run) && keptLease(log, run))) continue;
    if (!waitedFor(second.call, first)) continue;
    for (const call of calls.filter((one) => waitedFor(one, second) && calmUntil(log, one.to))) {
      const mayFollow = ({ from, to }: Span) =>
        to > first.to && history.healthyMs(call.from, from) <= allowing(log, SETTLED_MS);
      if (log.forgets.some(mayFollow)) continue;
      // After a forceRelease, a process follows its own run until the next renewal.
      if (runs.some((run) => run.instance === call.instance && isEvicted(log, run) && overlap(run, call)))
        continue;
      if (runs.some((run) => run.call === call && run.from > second.to))
        yield ['a third process tried after two failures', `${call.id} after ${second.id}`];
      else if (history.healthyMs(second.to, call.to) > allowing(log, SLACK_MS))
        yield ['a waiter outlasted the second failure', `${call.id} after ${second.id}`];
    }
  }
}

function* deadlines(log: RecipeLog): Violations {
  const { history, runs } = log;
  const { commandTimeoutMs, options } = history.scenario;
  for (const call of log.calls) {
    const { id, from, to, request } = call;
    const maxMs =
      request.waitMs === undefined ? 2 * DEFAULT_WAIT_MS + options.ttlMs : request.waitMs || commandTimeoutMs;
    const waitsForItsRun = request.waitMs === 0 && runs.some((run) => run.call === call);
    if (!waitsForItsRun && to - from - history.stalledMs(from, to) > maxMs + allowing(log, SLACK_MS))
      yield ['singleFlight missed its deadline', id];
    if (call.outcome !== 'AcquireTimeoutError') continue;
    if (to - from + allowing(log, SETTLED_MS) < waitOf(call))
      yield ['singleFlight gave up before waitMs', id];
    const during = runs.filter((run) => overlap(run, call));
    const [dead, ...more] = during.filter((run) => run.call.request.end === 'die');
    // The callers of a process that really dies do not wait for anything.
    const survivesOne = dead !== undefined && dead.instance !== call.instance && more.length === 0;
    const hangs = during.some((run) => run.call.request.end === 'hang');
    if (request.waitMs === undefined && survivesOne && !hangs && calmUntil(log, to))
      yield ['the default wait did not outlast a takeover', id];
  }
}

function* progress(log: RecipeLog): Violations {
  const { history, runs } = log;
  const { encodeMs = 0, options } = history.scenario;
  const taken = runs.map((run) => {
    const { from, to, lostAt } = run;
    if (lostAt === Infinity) return { from, to: to + encodeMs };
    // `close()` leaves the lease to expire. The server lets that happen a little later than the holder does.
    const expiresAt = lostAt + (closedAt(log, run) <= lostAt ? options.ttlMs : options.ttlMs / 10);
    return { from, to: expiresAt + cooldownFor(options) };
  });
  for (const call of log.calls.filter(({ to }) => calmUntil(log, to) && history.evictions.length === 0)) {
    let freeSince = call.from;
    for (const { from, to } of [...taken, { from: call.to, to: Infinity }]) {
      if (history.healthyMs(freeSince, Math.min(from, call.to)) > SETTLED_MS + SLACK_MS)
        yield ['waited although nothing ran', call.id];
      freeSince = Math.max(freeSince, to);
    }
  }
}

function* visibility(log: RecipeLog): Violations {
  const { history, runs, calls, hangWarnings, abortedWaits } = log;
  const { encodeMs = 0, options } = history.scenario;
  for (const run of runs) {
    const callers = calls.filter((call) => call.instance === run.instance && overlap(call, run));
    const leftAt = Math.max(run.from, ...callers.map(({ to }) => to));
    const aloneMs = history.healthyMs(leftAt, Math.min(run.to, run.lostAt));
    const isHung = aloneMs > Math.max(options.ttlMs, leftAt - run.from) + allowing(log, SLACK_MS);
    if (isHung && !hangWarnings.includes(run.instance)) yield ['a run hung in silence', run.id];
  }
  for (const instance of hangWarnings) {
    const outlasted = (run: Run) =>
      run.instance === instance &&
      run.call.to < run.to + encodeMs + history.stalledMs(run.from, history.to) + SETTLED_MS;
    if (!runs.some(outlasted)) yield ['warned about a run that did not hang', `i${instance}`];
  }
  for (const instance of abortedWaits)
    if (!calls.some((call) => call.instance === instance && call.outcome === 'aborted'))
      yield ['a wait was reported as aborted although no caller aborted', `i${instance}`];
}

function* leadership(log: RecipeLog): Violations {
  const { history, terms } = log;
  const abortMs = CLOCK_MS + (history.topology === 'memory' ? 0 : UNMEASURED_MS);
  for (const campaign of log.campaigns) {
    const { id, from, to } = campaign;
    const stoppedAt = Math.min(campaign.stoppedAt, closedAt(log, campaign));
    const own = terms.filter((term) => term.campaign === campaign);
    if (to < stoppedAt) yield ['lead resolved before it was stopped', id];
    for (const term of own) {
      if (term.to > to) yield ['lead resolved before its function', term.id];
      if (term.from > stoppedAt) yield ['a term began after the campaign was stopped', term.id];
      if (history.healthyMs(Math.min(stoppedAt, term.to), term.abortedAt) > abortMs)
        yield ["a term's signal aborted late", term.id];
    }
    const idleFrom = Math.max(from, stoppedAt, ...own.map((term) => term.to));
    if (to - idleFrom - history.stalledMs(idleFrom, to) > history.scenario.commandTimeoutMs + SLACK_MS)
      yield ['lead did not resolve after it was stopped', id];
    // A campaign backs off after each of its terms, so only the time before the first one counts.
    const until = Math.min(stoppedAt, own[0]?.from ?? Infinity);
    const vacantFrom = Math.max(from, ...terms.filter((term) => term.from < until).map((term) => term.to));
    if (calmUntil(log, until) && history.healthyMs(vacantFrom, until) > SETTLED_MS + SLACK_MS)
      yield ['a standby did not take over', id];
  }
}

function* leftovers(log: RecipeLog): Violations {
  const { history, runs } = log;
  for (const key of history.persistentKeys) yield ['a key never expires', key];
  if (calmUntil(log, history.to) && runs.every((run) => keptLease(log, run)))
    for (const name of history.leftTaken) yield ['still taken after close()', name];
}

const INVARIANTS = [
  exclusion,
  stopping,
  outcomes,
  repeats,
  ages,
  forgetting,
  secondFailure,
  deadlines,
  progress,
  visibility,
  leadership,
  leftovers,
];

export function recipeViolationsOf(log: RecipeLog): Violation[] {
  return INVARIANTS.flatMap((invariant) => [...invariant(log)]);
}
