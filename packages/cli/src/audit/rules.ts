/** Pure rules that decide whether a key is a lock, and what is wrong with it. */
import { formatDuration } from '../format/duration.ts';
import { publicHolderOf } from '../internal.ts';
import { type Confidence, type Finding, type Problem, TEXTS } from './finding.ts';
import { BULL_ACTIVE, isRedisson, libraryByName, REDISSON_QUEUE, SIDEKIQ_PRIVATE_QUEUE } from './layouts.ts';
import { nameHints } from './names.ts';
import type { Contents, Observed } from './observe.ts';
import { OWNED, OWNER_FIELD, SHAPE_TEXT, shapeOf, timeMs, uuidTimeMs } from './values.ts';

export interface Rules {
  readonly nowMs: number;
  /** An expiry longer than this is reported. */
  readonly maxTtlMs: number;
}

export interface Verdict {
  /** `redis-py`, `hand-written`, …; `undefined` = not a lock. */
  readonly library: string | undefined;
  readonly findings: readonly Finding[];
}

const NO_LOCK: Verdict = { library: undefined, findings: [] };
/** Frozen: this is a key of `locks` in the JSON output. */
const UNKNOWN = 'hand-written, or a library that cannot be told';
/** Evidence too weak to count a key as a lock. */
const VALUE_ALONE = 'its value alone';
const NAME_ALONE = 'its name alone';
/** Members of the sorted sets in which Holdfast keeps semaphores and read-write locks. */
const HOLDFAST_MEMBER = /^(?:#(?:limit|weight|token|last|changed)$|[=^+]?hf1-)/;
const IDLE_MS = 600_000;
const STALE_MS = 86_400_000;

export function libraryLabel(library: string): string {
  return library === UNKNOWN ? 'hand-written or unknown library' : library;
}

export function classify(observed: Observed, rules: Rules): Verdict {
  if (observed.type === 'string') return classifyString(observed, rules);
  // Holdfast's queues and audit log.
  if (libraryByName(observed.key)?.library === 'Holdfast') return NO_LOCK;
  if (observed.type === 'hash') return classifyHash(observed, rules);
  if (observed.type === 'zset') return classifySortedSet(observed, rules);
  return classifyCollection(observed);
}

/** Whether a key with these contents would be a lock or a finding if it had no expiry. */
export function isSuspect(contents: Contents, rules: Rules): boolean {
  const { library, findings } = classify({ ...contents, ttlMs: undefined, idleMs: undefined }, rules);
  return library !== undefined || findings.length > 0;
}

interface Recognised {
  readonly library: string;
  readonly sure: Confidence;
  /** The evidence, for the report. */
  readonly evidence: string;
}

/** A key of Holdfast outlasts its TTL by the cooldown. This is the longest default, that of `run`. */
const COOLDOWN_MS = 6_000;

function classifyString(observed: Observed, rules: Rules): Verdict {
  const value = observed.value ?? '';
  const shape = shapeOf(value, rules.nowMs);
  const known = recogniseString(observed, shape);
  if (known === undefined) return NO_LOCK;
  // A lock that is only reserved, as by a weekly job, is meant to last, and has no holder that could crash.
  const isReserved = shape === 'holdfast' && publicHolderOf(value).clientId === '';
  const maxTtlMs = rules.maxTtlMs + (shape === 'holdfast' ? COOLDOWN_MS : 0);
  // A Holdfast lease can be legitimately idle: a one-hour lease is renewed every 20 minutes.
  const problems = expiryProblems(observed, { ...rules, maxTtlMs }).filter(
    (one) => (one !== 'idle' || known.library !== 'Holdfast') && (one !== 'long expiry' || !isReserved),
  );
  const counter = nameHints(observed.key).semaphore && (shape === 'number' || shape === 'constant');
  if (counter && observed.ttlMs === undefined) {
    // A counter at 0 is a free semaphore.
    if (Number(value) > 0) return verdict(observed, known, ['permits without time']);
    return { library: known.library, findings: [] };
  }
  const ownerless = !OWNED.has(shape) && shape !== 'other' && !OWNERLESS_BY_DESIGN.has(known.library);
  if (ownerless) problems.push('no owner');
  const createdMs = uuidTimeMs(value, rules.nowMs);
  const since =
    createdMs === undefined ? '' : `; acquired ${formatDuration(Math.max(0, rules.nowMs - createdMs))} ago`;
  const result = verdict(
    observed,
    { ...known, evidence: `${known.evidence}; its value is ${SHAPE_TEXT[shape]}${since}` },
    problems,
  );
  return known.evidence === VALUE_ALONE || known.evidence === NAME_ALONE
    ? { ...result, library: undefined }
    : result;
}

/** Their locks only mark that a job exists. The job system releases them, so they need no owner. */
const OWNERLESS_BY_DESIGN = new Set([
  'Holdfast',
  'Celery (kombu)',
  'celery-once',
  'Laravel (withoutOverlapping)',
]);

function recogniseString(
  { key, ttlMs }: Observed,
  shape: ReturnType<typeof shapeOf>,
): Recognised | undefined {
  if (shape === 'holdfast') return { library: 'Holdfast', sure: 'certain', evidence: 'its value' };
  const named = libraryByName(key);
  // A Holdfast helper key, such as process info or a fence.
  if (named?.library === 'Holdfast') return undefined;
  if (named?.certain) return { library: named.library, sure: 'certain', evidence: 'its name' };
  if (named !== undefined && OWNED.has(shape))
    return { library: named.library, sure: 'likely', evidence: 'its name and value' };
  const { lock, semaphore, prominent } = nameHints(key);
  if (shape === 'time uuid') return { library: 'redis-py', sure: 'likely', evidence: 'its value' };
  if (lock || semaphore) {
    // A key named "lock" that holds long text or a document is usually not a lock.
    if (shape === 'other')
      return prominent && ttlMs === undefined
        ? { library: UNKNOWN, sure: 'possible', evidence: NAME_ALONE }
        : undefined;
    if (shape === 'name' && !prominent) return { library: UNKNOWN, sure: 'possible', evidence: NAME_ALONE };
    const library = shape === 'hex' ? 'Redlock' : UNKNOWN;
    return { library, sure: OWNED.has(shape) || prominent ? 'likely' : 'possible', evidence: 'its name' };
  }
  const setnx = ttlMs === undefined && (shape === 'uuid' || shape === 'host');
  return setnx ? { library: 'perhaps SETNX', sure: 'possible', evidence: VALUE_ALONE } : undefined;
}

function classifyHash(observed: Observed, rules: Rules): Verdict {
  if (isRedisson(observed.fields))
    return verdict(
      observed,
      { library: 'Redisson', sure: 'certain', evidence: 'its UUID:thread field' },
      expiryProblems(observed, rules),
    );
  const named = libraryByName(observed.key);
  if (named?.certain) {
    // In sidekiq-unique-jobs, the lock is the hash with LOCKED in its name. The other keys are lists.
    const isLock =
      named.library !== 'sidekiq-unique-jobs' ||
      !/:(?:QUEUED|PRIMED|INFO)$|^uniquejobs:digests?$/.test(observed.key);
    return isLock
      ? verdict(
          observed,
          { library: named.library, sure: 'certain', evidence: 'its name' },
          expiryProblems(observed, rules),
        )
      : NO_LOCK;
  }
  return classifyHandWrittenHash(observed, rules);
}

/** A hash like `HSET lock:import owner alice`. It may also be a document about a lock. */
function classifyHandWrittenHash(observed: Observed, rules: Rules): Verdict {
  const { lock, prominent } = nameHints(observed.key);
  const owned = observed.fields?.some((field) => OWNER_FIELD.test(field)) === true;
  if (!lock || (!owned && !prominent)) return NO_LOCK;
  const evidence = owned ? 'its name and an owner field' : NAME_ALONE;
  const known: Recognised = { library: UNKNOWN, sure: owned && prominent ? 'likely' : 'possible', evidence };
  const result = verdict(observed, known, expiryProblems(observed, rules));
  return owned && prominent ? result : { ...result, library: undefined };
}

function expiryProblems({ ttlMs, idleMs }: Observed, { maxTtlMs }: Rules): Problem[] {
  if (ttlMs === undefined) return ['no expiry'];
  if (ttlMs > maxTtlMs) return ['long expiry'];
  return idleMs !== undefined && idleMs > IDLE_MS && ttlMs > IDLE_MS ? ['idle'] : [];
}

function classifySortedSet(observed: Observed, rules: Rules): Verdict {
  const { key, ttlMs, scores = [], size = 0 } = observed;
  const named = libraryByName(key);
  if (scores.some(({ member }) => HOLDFAST_MEMBER.test(member))) return { library: 'Holdfast', findings: [] };
  if (scores.some(({ member }) => member === '__write__'))
    return verdict(
      observed,
      { library: 'Symfony', sure: 'certain', evidence: 'its member __write__' },
      expiryProblems(observed, rules),
    );
  const { lock, semaphore, prominent, queue } = nameHints(key);
  if ((!semaphore && !lock) || size === 0) return NO_LOCK;
  if (queue) return classifyCollection(observed);
  const library = named?.library ?? 'hand-written semaphore';
  const known: Recognised = {
    library,
    sure: prominent ? 'likely' : 'possible',
    evidence: `its name; ${size} entries`,
  };
  if (ttlMs !== undefined) return verdict(observed, known, ttlMs > rules.maxTtlMs ? ['long expiry'] : []);
  return verdict(observed, known, permitProblems(observed, rules));
}

/**
 * Hand-written semaphores usually score entries by creation or expiry time, and prune them on the next
 * acquire.
 */
function permitProblems({ scores = [] }: Observed, { nowMs }: Rules): Problem[] {
  const times = scores.map(({ score }) => timeMs(score, nowMs));
  if (times.some((ms) => ms === undefined)) return ['permits without time'];
  const oldest = Math.min(...times.map((ms) => ms ?? nowMs));
  return nowMs - oldest > STALE_MS ? ['stale permits'] : [];
}

function classifyCollection(observed: Observed): Verdict {
  const { key, ttlMs, idleMs = 0, size = 0, type } = observed;
  const named = libraryByName(key);
  // Worker liveness depends on other keys: see queues.ts.
  if (BULL_ACTIVE.test(key) || REDISSON_QUEUE.test(key)) return { library: named?.library, findings: [] };
  if (SIDEKIQ_PRIVATE_QUEUE.test(key) && size > 0 && idleMs > IDLE_MS)
    return verdict(
      observed,
      { library: named?.library ?? '', sure: 'likely', evidence: `its name; ${size} jobs` },
      ['dead queue'],
    );
  if (named?.certain) return { library: named.library, findings: [] };
  const { lock, semaphore, queue, prominent } = nameHints(key);
  if ((!lock && !semaphore) || ttlMs !== undefined || size === 0) return NO_LOCK;
  const known: Recognised = {
    library: 'hand-written',
    sure: 'possible',
    evidence: `its name; ${size} entries`,
  };
  if (queue)
    return verdict(observed, { ...known, sure: idleMs > 6 * IDLE_MS ? 'likely' : 'possible' }, [
      'dead queue',
    ]);
  if (type === 'set' && semaphore && prominent)
    return verdict(observed, { ...known, sure: 'likely' }, ['permits without time']);
  if (semaphore) return verdict(observed, known, ['permits without time']);
  return { ...verdict(observed, { ...known, evidence: NAME_ALONE }, ['no expiry']), library: undefined };
}

export function verdict(
  observed: Observed,
  { library, sure, evidence }: Recognised,
  problems: readonly Problem[],
): Verdict {
  const { key, type, ttlMs, idleMs } = observed;
  const what = `${libraryLabel(library)} (identified by ${evidence})`;
  return {
    library,
    findings: problems.map((problem) => ({
      key,
      type,
      problem,
      sure,
      what,
      ttlMs,
      idleMs,
      ...TEXTS[problem],
    })),
  };
}
