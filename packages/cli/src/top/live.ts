/** Reads what the live view shows, continuing the scan of each server from one refresh to the next. */
import { checkShards } from '../connect/servers.ts';
import type { AdminSession } from '../connect/session.ts';
import { type Entry, isIdle } from '../inspect/entry.ts';
import { inspectAll, type Overview, scanServers } from '../inspect/overview.ts';
import { listWithParkedIn, readParkedJobs } from '../inspect/parked.ts';
import { passPrefixText, prefixesInUse, wrongPrefixHint } from '../inspect/prefixes.ts';
import { shortRepeatedPrefixHint } from '../inspect/repeated-prefix.ts';
import type { Bounds } from '../inspect/scan.ts';
import { type DeadlockSearch, type Deadlocks, ParkedJobs } from '../internal.ts';
import { Sweep } from './sweep.ts';
import { deadlockSearch } from './waits.ts';

export interface LiveOverview extends Overview {
  /** Set if the keyspace takes several refreshes to scan. `passMs` is unknown during the first pass. */
  readonly partial?: { readonly passMs: number | undefined } | undefined;
  readonly deadlocks?: Deadlocks;
  /** Advice about `--prefix`. */
  readonly hint?: string | undefined;
}

/** How often the prefixes are searched for while there is a reason to name them. */
const HINT_MS = 60_000;
/** Finding the parked jobs takes a scan, so its result is reused for at least `ms`, and `factor` times its duration. */
const PARKED_REUSE = { ms: 5_000, factor: 30 };

export class LiveReader {
  /** By server address. */
  private sweeps = new Map<string, Sweep>();
  private readonly search: DeadlockSearch;
  private parked = { jobs: new ParkedJobs(), reuseUntil: 0 };
  private hint: string | undefined;
  private hintAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly session: AdminSession,
    private readonly pattern: string,
    private readonly bounds: Bounds,
  ) {
    this.search = deadlockSearch(session);
  }

  async read(): Promise<LiveOverview> {
    const { session, pattern, bounds } = this;
    await checkShards(session.connections);
    const startedAt = performance.now();
    // A sweep that fails is dropped, because it may have passed keys without reading them.
    const previous = this.sweeps;
    const sweeps = new Map<string, Sweep>();
    this.sweeps = sweeps;
    const scan = await scanServers(session, async ({ display, redis }) => {
      const sweep = previous.get(display) ?? new Sweep({ ...session, pattern });
      const part = await sweep.next(redis, bounds);
      sweeps.set(display, sweep);
      return part;
    });
    const seen = await inspectAll(session, scan, startedAt + bounds.withinMs);
    const passes = [...sweeps.values()].map(({ passMs }) => passMs);
    const passMs = passes.every((ms) => ms !== undefined) ? Math.max(...passes) : undefined;
    const isPartial = scan.cut !== undefined;
    const needsHint = session.prefix === '' ? isPartial : seen.entries.length === 0;
    const repeated = seen.entries.every(isIdle) ? shortRepeatedPrefixHint(session, pattern) : undefined;
    return {
      ...listWithParkedIn(seen, await this.parkedJobs(seen.entries), pattern),
      deadlocks: await this.search.among(seen.queued ?? []),
      partial: isPartial ? { passMs } : undefined,
      hint: repeated ?? (needsHint ? await this.prefixHint() : undefined),
    };
  }

  private async parkedJobs(entries: readonly Entry[]): Promise<ParkedJobs> {
    const startedAt = performance.now();
    if (startedAt < this.parked.reuseUntil) return this.parked.jobs;
    const jobs = await readParkedJobs(this.session, entries);
    const reuseMs = Math.max(PARKED_REUSE.ms, PARKED_REUSE.factor * (performance.now() - startedAt));
    this.parked = { jobs, reuseUntil: startedAt + reuseMs };
    return jobs;
  }

  private async prefixHint(): Promise<string | undefined> {
    if (performance.now() - this.hintAt < HINT_MS) return this.hint;
    this.hint =
      this.session.prefix === ''
        ? `large keyspace; to scan it faster, ${passPrefixText(await prefixesInUse(this.session))}`
        : await wrongPrefixHint(this.session);
    this.hintAt = performance.now();
    return this.hint;
  }
}
