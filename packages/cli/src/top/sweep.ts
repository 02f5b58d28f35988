/**
 * Scans one server for the live view, a part per refresh, and keeps the locks that it has found. Like the
 * dashboard, it reads the other keys of a large keyspace only in the first pass. Later passes ask for sorted
 * sets, which leaves a cache's values alone: each new lock has a fence key, and the other kinds are sorted
 * sets themselves.
 */
import type { Redis } from 'ioredis';
import { type Bounds, LockFinder, type Scan, scanKeys } from '../inspect/scan.ts';
import { keyPattern, parseHelperKey } from '../internal.ts';

export interface Search {
  readonly prefix: string;
  readonly pattern: string;
  /** A quorum's semaphores are hashes. */
  readonly quorum: boolean;
}

/** If passes are further apart than this, a fence key could come and go between them. */
const MAX_GAP_MS = 5 * 60_000;

export class Sweep {
  /** The duration of the last pass; `undefined` until one has finished. */
  passMs: number | undefined;
  private cursor = '0';
  private startedAt = 0;
  private isLarge = false;
  private onlySortedSets = false;
  /** The main keys of the locks that the last call found, and those among them that had a queue. */
  private known: readonly string[] = [];
  private queued: ReadonlySet<string> = new Set();
  private denied = 0;
  private deniedInPass = 0;

  constructor(private readonly search: Search) {}

  /** Its `cut` is set unless this one call has covered the whole keyspace. */
  async next(redis: Redis, bounds: Bounds): Promise<Scan> {
    const { prefix, pattern } = this.search;
    const fromStart = this.cursor === '0';
    if (fromStart) this.startPass();
    const finder = new LockFinder(redis, prefix, this.queued);
    const type = this.onlySortedSets ? 'zset' : undefined;
    const options = { pattern: keyPattern(pattern, prefix), ...bounds, cursor: this.cursor, type };
    const { looked, cut, cursor } = await scanKeys(redis, options, (keys) =>
      finder.add(this.onlySortedSets ? keys.flatMap(withMainKey) : keys),
    );
    await finder.add(this.known);
    const { found, denied } = await finder.result();
    this.known = found.map(({ key }) => key);
    this.queued = new Set(found.filter(({ queued }) => queued).map(({ key }) => key));
    this.cursor = cursor;
    this.deniedInPass += denied;
    if (cursor === '0') this.endPass(fromStart);
    const whole = fromStart && cursor === '0';
    return { found, looked, cut: whole ? undefined : (cut ?? 'keys'), denied: this.deniedSoFar() };
  }

  private startPass(): void {
    const { prefix, pattern, quorum } = this.search;
    const isRecent = performance.now() - this.startedAt < MAX_GAP_MS;
    // A prefix or pattern already skips other keys, and a pattern for names does not match their fence keys.
    this.onlySortedSets = this.isLarge && isRecent && keyPattern(pattern, prefix) === '*' && !quorum;
    this.startedAt = performance.now();
    this.deniedInPass = 0;
  }

  private endPass(inOneCall: boolean): void {
    this.passMs = performance.now() - this.startedAt;
    if (this.onlySortedSets) return;
    this.isLarge = !inOneCall;
    this.denied = this.deniedInPass;
  }

  private deniedSoFar(): number {
    return Math.max(this.denied, this.deniedInPass);
  }
}

function withMainKey(key: string): string[] {
  const mainKey = parseHelperKey(key)?.mainKey;
  return mainKey === undefined ? [key] : [key, mainKey];
}
