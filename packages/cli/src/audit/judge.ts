/** Pure rules that decide whether a key is a lock, and what is wrong with it. */
import { shortly } from '../say/duration.ts';
import { type Finding, type Problem, type Sure, TEXTS } from './finding.ts';
import { BULL_ACTIVE, isRedisson, libraryByName, REDISSON_QUEUE, SIDEKIQ_PRIVATE_QUEUE } from './layouts.ts';
import { nameSays } from './names.ts';
import type { Observed } from './observe.ts';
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
const HOLDFAST_MEMBER = /^(?:#(?:limit|weight|token)$|[=^+]?hf1-)/;
const IDLE_MS = 600_000;
const STALE_MS = 86_400_000;

export function libraryLabel(library: string): string {
  return library === UNKNOWN ? 'hand-written or unknown library' : library;
}

export function judge(seen: Observed, rules: Rules): Verdict {
  if (seen.type === 'string') return judgeString(seen, rules);
  // Holdfast's queues and audit log.
  if (libraryByName(seen.key)?.library === 'Holdfast') return NO_LOCK;
  if (seen.type === 'hash') return judgeHash(seen, rules);
  if (seen.type === 'zset') return judgeSortedSet(seen, rules);
  return judgeCollection(seen);
}

interface Recognised {
  readonly library: string;
  readonly sure: Sure;
  /** The evidence, for the report. */
  readonly by: string;
}

function judgeString(seen: Observed, rules: Rules): Verdict {
  const value = seen.value ?? '';
  const shape = shapeOf(value, rules.nowMs);
  const known = recogniseString(seen, shape);
  if (known === undefined) return NO_LOCK;
  // A Holdfast lease can be legitimately idle: a one-hour lease is renewed every 20 minutes.
  const problems = expiryProblems(seen, rules).filter(
    (one) => one !== 'idle' || known.library !== 'Holdfast',
  );
  const counter = nameSays(seen.key).semaphore && (shape === 'number' || shape === 'constant');
  if (counter && seen.ttlMs === undefined) {
    // A counter at 0 is a free semaphore.
    if (Number(value) > 0) return verdict(seen, known, ['permits without time']);
    return { library: known.library, findings: [] };
  }
  const ownerless = !OWNED.has(shape) && shape !== 'other' && !OWNERLESS_ON_PURPOSE.has(known.library);
  if (ownerless) problems.push('no owner');
  const madeMs = uuidTimeMs(value, rules.nowMs);
  const since = madeMs === undefined ? '' : `; acquired ${shortly(Math.max(0, rules.nowMs - madeMs))} ago`;
  const told = verdict(
    seen,
    { ...known, by: `${known.by}; its value is ${SHAPE_TEXT[shape]}${since}` },
    problems,
  );
  return known.by === VALUE_ALONE || known.by === NAME_ALONE ? { ...told, library: undefined } : told;
}

/** Their locks only mark that a job exists. The job system releases them, so they need no owner. */
const OWNERLESS_ON_PURPOSE = new Set([
  'Holdfast',
  'Celery (kombu)',
  'celery-once',
  'Laravel (withoutOverlapping)',
]);

function recogniseString(
  { key, ttlMs }: Observed,
  shape: ReturnType<typeof shapeOf>,
): Recognised | undefined {
  if (shape === 'holdfast') return { library: 'Holdfast', sure: 'certain', by: 'its value' };
  const named = libraryByName(key);
  // A Holdfast helper key, such as process info or a fence.
  if (named?.library === 'Holdfast') return undefined;
  if (named?.certain) return { library: named.library, sure: 'certain', by: 'its name' };
  if (named !== undefined && OWNED.has(shape))
    return { library: named.library, sure: 'likely', by: 'its name and value' };
  const { lock, semaphore, prominent } = nameSays(key);
  if (shape === 'time uuid') return { library: 'redis-py', sure: 'likely', by: 'its value' };
  if (lock || semaphore) {
    // A key named "lock" that holds long text or a document is usually not a lock.
    if (shape === 'other')
      return prominent && ttlMs === undefined
        ? { library: UNKNOWN, sure: 'possible', by: NAME_ALONE }
        : undefined;
    if (shape === 'name' && !prominent) return { library: UNKNOWN, sure: 'possible', by: NAME_ALONE };
    const library = shape === 'hex' ? 'Redlock' : UNKNOWN;
    return { library, sure: OWNED.has(shape) || prominent ? 'likely' : 'possible', by: 'its name' };
  }
  const setnx = ttlMs === undefined && (shape === 'uuid' || shape === 'host');
  return setnx ? { library: 'perhaps SETNX', sure: 'possible', by: VALUE_ALONE } : undefined;
}

function judgeHash(seen: Observed, rules: Rules): Verdict {
  if (isRedisson(seen.fields))
    return verdict(
      seen,
      { library: 'Redisson', sure: 'certain', by: 'its UUID:thread field' },
      expiryProblems(seen, rules),
    );
  const named = libraryByName(seen.key);
  if (named?.certain) {
    // In sidekiq-unique-jobs, the lock is the hash with LOCKED in its name. The other keys are lists.
    const isLock =
      named.library !== 'sidekiq-unique-jobs' ||
      !/:(?:QUEUED|PRIMED|INFO)$|^uniquejobs:digests?$/.test(seen.key);
    return isLock
      ? verdict(
          seen,
          { library: named.library, sure: 'certain', by: 'its name' },
          expiryProblems(seen, rules),
        )
      : NO_LOCK;
  }
  return judgeHandWrittenHash(seen, rules);
}

/** A hash like `HSET lock:import owner alice`. It may also be a document about a lock. */
function judgeHandWrittenHash(seen: Observed, rules: Rules): Verdict {
  const { lock, prominent } = nameSays(seen.key);
  const owned = seen.fields?.some((field) => OWNER_FIELD.test(field)) === true;
  if (!lock || (!owned && !prominent)) return NO_LOCK;
  const by = owned ? 'its name and an owner field' : NAME_ALONE;
  const known: Recognised = { library: UNKNOWN, sure: owned && prominent ? 'likely' : 'possible', by };
  const told = verdict(seen, known, expiryProblems(seen, rules));
  return owned && prominent ? told : { ...told, library: undefined };
}

function expiryProblems({ ttlMs, idleMs }: Observed, { maxTtlMs }: Rules): Problem[] {
  if (ttlMs === undefined) return ['no expiry'];
  if (ttlMs > maxTtlMs) return ['long expiry'];
  return idleMs !== undefined && idleMs > IDLE_MS && ttlMs > IDLE_MS ? ['idle'] : [];
}

function judgeSortedSet(seen: Observed, rules: Rules): Verdict {
  const { key, ttlMs, scores = [], size = 0 } = seen;
  const named = libraryByName(key);
  if (scores.some(({ member }) => HOLDFAST_MEMBER.test(member))) return { library: 'Holdfast', findings: [] };
  if (scores.some(({ member }) => member === '__write__'))
    return verdict(
      seen,
      { library: 'Symfony', sure: 'certain', by: 'its member __write__' },
      expiryProblems(seen, rules),
    );
  const { lock, semaphore, prominent, queue } = nameSays(key);
  if ((!semaphore && !lock) || size === 0) return NO_LOCK;
  if (queue) return judgeCollection(seen);
  const library = named?.library ?? 'hand-written semaphore';
  const known: Recognised = {
    library,
    sure: prominent ? 'likely' : 'possible',
    by: `its name; ${size} entries`,
  };
  if (ttlMs !== undefined) return verdict(seen, known, ttlMs > rules.maxTtlMs ? ['long expiry'] : []);
  return verdict(seen, known, permitProblems(seen, rules));
}

/** Hand-written semaphores usually score entries by creation or expiry time, and prune them on the next acquire. */
function permitProblems({ scores = [] }: Observed, { nowMs }: Rules): Problem[] {
  const times = scores.map(({ score }) => timeMs(score, nowMs));
  if (times.some((ms) => ms === undefined)) return ['permits without time'];
  const oldest = Math.min(...times.map((ms) => ms ?? nowMs));
  return nowMs - oldest > STALE_MS ? ['stale permits'] : [];
}

function judgeCollection(seen: Observed): Verdict {
  const { key, ttlMs, idleMs = 0, size = 0, type } = seen;
  const named = libraryByName(key);
  // Worker liveness depends on other keys: see queues.ts.
  if (BULL_ACTIVE.test(key) || REDISSON_QUEUE.test(key)) return { library: named?.library, findings: [] };
  if (SIDEKIQ_PRIVATE_QUEUE.test(key) && size > 0 && idleMs > IDLE_MS)
    return verdict(seen, { library: named?.library ?? '', sure: 'likely', by: `its name; ${size} jobs` }, [
      'dead queue',
    ]);
  if (named?.certain) return { library: named.library, findings: [] };
  const { lock, semaphore, queue, prominent } = nameSays(key);
  if ((!lock && !semaphore) || ttlMs !== undefined || size === 0) return NO_LOCK;
  const known: Recognised = { library: 'hand-written', sure: 'possible', by: `its name; ${size} entries` };
  if (queue)
    return verdict(seen, { ...known, sure: idleMs > 6 * IDLE_MS ? 'likely' : 'possible' }, ['dead queue']);
  if (type === 'set' && semaphore && prominent)
    return verdict(seen, { ...known, sure: 'likely' }, ['permits without time']);
  if (semaphore) return verdict(seen, known, ['permits without time']);
  return { ...verdict(seen, { ...known, by: NAME_ALONE }, ['no expiry']), library: undefined };
}

export function verdict(
  seen: Observed,
  { library, sure, by }: Recognised,
  problems: readonly Problem[],
): Verdict {
  const { key, type, ttlMs, idleMs } = seen;
  const what = `${libraryLabel(library)} (identified by ${by})`;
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
