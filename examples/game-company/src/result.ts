/* The result of a run, as printed by `--json`. */
import { LIMIT } from './rules.ts';

/** A scene as the marketplace counted it. */
export interface CallStats {
  calls: number;
  /** With 429. */
  refused: number;
  /** Calls that were not refused. */
  acceptedPerSecond: number;
  /** Per account, from account 1 on. */
  mostAtOnce: number[];
  /** The highest of them. */
  highest: number;
  accountsOverLimit: number;
  tookMs: number;
}

export interface Guarded extends CallStats {
  /** The count and latency of failed `tryAcquire` calls. */
  busy: number;
  busyMedianMs: number;
  busyP99Ms: number;
  /** Leases that ended before their call did. None, unless a process got no CPU for as long as the ttl. */
  lost: number;
}

/** All times are from the moment when the process was killed. */
export interface OrphanedPermits {
  account: number;
  seats: number;
  /** Bounds on the expiry of the last lease, from an inspection right after the kill. */
  endsMs: { earliest: number; latest: number };
  /** Request time of the last inspection that still showed a lease. */
  lastSeenMs: number;
  /** Reply time of the first inspection that showed none. */
  backAfterMs: number;
  /** Calls for this account meanwhile, through the permits that were left. */
  callsMeanwhile: number;
}

/** The busy statistics cover only the surviving processes. */
export interface Killed extends Guarded {
  ttlMs: number;
  /** Calls whose connection broke with the process. */
  brokenOff: number;
  /** Reply time of the first inspection, from the kill. */
  inspectedAfterMs: number;
  dead: OrphanedPermits[];
  /** Calls by the surviving processes until the last permit expired. */
  callsMeanwhile: number;
}

export interface Ending {
  accounts: number;
  /** Permits that were still held after all workers stopped. */
  held: number;
  /** Accounts whose permits could be acquired all at once. */
  acquirable: number;
}

export interface Result {
  server: string;
  processes: number;
  tasks: number;
  accounts: number;
  limit: number;
  withoutSemaphore: CallStats;
  withSemaphore: Guarded;
  killed: Killed;
  ending: Ending;
  tookMs: number;
}

/** Server and orchestrator measure the same time with two clocks. */
const CLOCKS_MS = 10;
/** Describes the first violated invariant, if any. */
export function findViolation({ withSemaphore, killed, ending }: Result): string | undefined {
  return overLimit(withSemaphore) ?? overLimit(killed) ?? wrongExpiry(killed) ?? leaked(ending);
}

function overLimit({ highest, refused, lost }: Guarded): string | undefined {
  const why = lost > 0 ? ` (${lost} leases were lost: was the machine stopped, or too busy?)` : '';
  if (highest > LIMIT) return `with the semaphore ${highest} calls of one account ran at once${why}`;
  if (refused > 0) return `with the semaphore ${refused} calls were refused${why}`;
  return undefined;
}

function wrongExpiry({ dead, inspectedAfterMs, ttlMs }: Killed): string | undefined {
  // A lease is renewed after a third of its TTL, so only an overloaded machine inspects it too late.
  if (dead.length === 0 && inspectedAfterMs < ttlMs / 2)
    return 'the permits of the killed process were free before the first inspection';
  const early = dead.find(({ backAfterMs, endsMs }) => backAfterMs < endsMs.earliest - CLOCKS_MS);
  if (early) return `a dead process's permit of account ${early.account} was free before its expiry`;
  const late = dead.find(({ lastSeenMs, endsMs }) => lastSeenMs > endsMs.latest + CLOCKS_MS);
  return late && `a dead process's permit of account ${late.account} was still taken after its expiry`;
}

function leaked({ accounts, held, acquirable }: Ending): string | undefined {
  if (held > 0) return `${held} permits were still held at the end`;
  if (acquirable < accounts) return `only ${acquirable} accounts had all permits available at the end`;
  return undefined;
}
