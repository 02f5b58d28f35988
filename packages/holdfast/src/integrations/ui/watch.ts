/** Watches all locks while the dashboard is open anywhere, and sends the changes to every viewer. */

import type { Client } from '../../clients/client.ts';
import type { ProcessCard } from '../../session/process-info.ts';
import { backgroundTimeout } from '../../util/background.ts';
import { History } from './history.ts';
import { NodeWatch, type WatchBounds, type WatchedLock } from './node-watch.ts';
import { nodesOf } from './nodes.ts';
import { ProcessCache } from './process-cache.ts';

/** A row of the dashboard's table. Times are by the server's clock, in ms since the epoch. */
export interface Row extends Omit<WatchedLock, 'endsMs' | 'ttlMs'> {
  /** Set only if the lease is not renewed, or its holder has missed a renewal. */
  readonly endsMs?: number;
  readonly silent?: true;
}

/** A lease that expired, if nobody has held the lock since. */
interface Lost extends Row {
  readonly lostMs: number;
}

export interface Change {
  readonly nowMs: number;
  readonly rows: readonly Row[];
  /** All current entries, the last one first. */
  readonly lost: readonly Lost[];
  readonly gone: readonly string[];
  readonly people: readonly ProcessCard[];
  /** Set if `rows` contains all rows, and not only the changed ones. */
  readonly all?: true;
  /** False until SCAN has returned all keys once. */
  readonly complete: boolean;
  readonly cut: boolean;
  readonly everyMs: number;
  readonly problem?: string;
}

/** How late a renewal may be before it counts as missed. */
const LATE_MS = 1_000;
/** The pause between two polls: a second, and more for each lock, so that it takes at most a hundredth of the server's time. */
const PAUSE_MS = 1_000;
const PAUSE_FOR_EACH_MS = 0.2;
/** How long it goes on after the last page was closed, so that a page that is loaded again still has its history. */
const LINGER_MS = 60_000;
const MAX_LOST = 100;

export class Watch {
  readonly history = new History();
  readonly startedAt = Date.now();
  readonly processes: ProcessCache;
  private rows = new Map<string, Row>();
  private nodes: readonly { readonly node: Client; readonly watch: NodeWatch }[] = [];
  private readonly viewers = new Set<(change: Change) => void>();
  private last: Change = {
    nowMs: 0,
    rows: [],
    lost: [],
    gone: [],
    people: [],
    complete: false,
    cut: false,
    everyMs: PAUSE_MS,
  };
  private timer: NodeJS.Timeout | undefined;
  private polling = false;
  private viewedAt = 0;
  private closed = false;

  constructor(
    private readonly raw: unknown,
    private readonly client: Client,
    private readonly bounds: WatchBounds & { readonly always: boolean },
  ) {
    this.processes = new ProcessCache(client, bounds.prefix);
    if (bounds.always) this.next(0);
  }

  /** Calls `viewer` with the whole current state, and then with each change. Returns a function that ends this. */
  view(viewer: (change: Change) => void): () => void {
    this.viewers.add(viewer);
    this.viewedAt = performance.now();
    viewer({
      ...this.last,
      all: true,
      rows: [...this.rows.values()],
      gone: [],
      people: this.processes.all(),
    });
    if (this.timer === undefined && !this.polling) this.next(0);
    return () => {
      this.viewers.delete(viewer);
      this.viewedAt = performance.now();
    };
  }

  /** The names of locks that have waiters, those with the most waiters first. */
  mostContended(limit: number): string[] {
    const waited = [...this.rows.values()].filter(({ waiting }) => waiting > 0);
    waited.sort((a, b) => b.waiting - a.waiting || (a.name < b.name ? -1 : 1));
    return waited.slice(0, limit).map(({ name }) => name);
  }

  close(): void {
    this.closed = true;
    clearTimeout(this.timer);
    this.viewers.clear();
    for (const { node } of this.nodes) node.detach();
  }

  private next(ms: number): void {
    this.timer = backgroundTimeout(() => void this.poll(), ms);
    this.timer.unref();
  }

  private async poll(): Promise<void> {
    this.polling = true;
    this.timer = undefined;
    const change = await this.changes().catch((error: Error) => ({
      ...this.last,
      rows: [],
      gone: [],
      people: [],
      problem: error.message,
    }));
    this.polling = false;
    if (this.closed) return;
    this.last = change;
    for (const viewer of this.viewers) viewer(change);
    const keepPolling =
      this.bounds.always || this.viewers.size > 0 || performance.now() - this.viewedAt < LINGER_MS;
    if (keepPolling) this.next(change.complete ? change.everyMs : PAUSE_MS);
  }

  private async changes(): Promise<Change> {
    await this.refreshNodes();
    await Promise.all(this.nodes.map(({ watch }) => watch.poll()));
    const nowMs = Math.max(...this.nodes.map(({ watch }) => watch.nowMs)) || Date.now();
    const rows = new Map<string, Row>();
    for (const { watch } of this.nodes)
      for (const one of watch.seen.values())
        if (one.held + one.waiting > 0) rows.set(one.name, rowOf(one, nowMs));
    const changed = [...rows.values()].filter((row) => !isSame(row, this.rows.get(row.name)));
    const gone = [...this.rows.keys()].filter((name) => !rows.has(name));
    for (const row of changed) this.history.note(row.name, nowOf(row), nowMs);
    for (const name of gone) this.history.note(name, undefined, nowMs);
    const lost = this.lostOf(gone, nowMs).concat(this.last.lost.filter(({ name }) => !rows.has(name)));
    this.rows = rows;
    return {
      nowMs,
      rows: changed,
      lost: lost.slice(0, MAX_LOST),
      gone,
      people: await this.processes.refresh([...rows.values()].map(({ clientId }) => clientId)),
      complete: this.nodes.every(({ watch }) => watch.complete),
      cut: this.nodes.some(({ watch }) => watch.cut),
      everyMs: PAUSE_MS + rows.size * PAUSE_FOR_EACH_MS,
    };
  }

  private lostOf(gone: readonly string[], lostMs: number): Lost[] {
    return gone.flatMap((name) => {
      const row = this.rows.get(name);
      if (row === undefined || this.history.of(name).at(-1)?.end !== 'lost') return [];
      return { ...row, held: 0, waiting: 0, lostMs };
    });
  }

  /** Finds the masters of a Cluster again, since they may change. */
  private async refreshNodes(): Promise<void> {
    if (this.nodes.length > 0 && !this.client.cluster) return;
    const nodes = await nodesOf(this.raw);
    const same =
      nodes.length === this.nodes.length &&
      nodes.every((node, i) => address(node) === address(this.nodes[i]?.node));
    const dropped = same ? nodes : this.nodes.map(({ node }) => node);
    for (const node of dropped) node.detach();
    if (same) return;
    this.nodes = nodes.map((node) => ({
      node,
      watch: new NodeWatch(node, this.client.cluster, this.bounds),
    }));
  }
}

function address(node: Client | undefined): string {
  return `${node?.endpoint?.host}:${node?.endpoint?.port}`;
}

function rowOf({ endsMs, ttlMs, ...one }: WatchedLock, nowMs: number): Row {
  const { held, fencingToken } = one;
  if (held === 0) return one;
  const heldForMs = nowMs - fencingToken / 1000;
  const sinceRenewal = ttlMs === undefined ? 0 : Math.min(ttlMs - (endsMs - nowMs), heldForMs);
  const silent = ttlMs !== undefined && sinceRenewal > ttlMs / 3 + LATE_MS;
  if (!silent && ttlMs !== undefined) return one;
  return { ...one, endsMs: Math.round(endsMs), ...(silent ? { silent: true as const } : {}) };
}

/** Whether two rows look the same on the dashboard. `endsMs` may vary slightly with the clocks. */
function isSame(a: Row, b: Row | undefined): boolean {
  return (
    b !== undefined &&
    a.fencingToken === b.fencingToken &&
    a.held === b.held &&
    a.waiting === b.waiting &&
    a.limit === b.limit &&
    a.silent === b.silent &&
    Math.abs((a.endsMs ?? 0) - (b.endsMs ?? 0)) < LATE_MS
  );
}

function nowOf({ kind, clientId, fencingToken, held, waiting, silent }: Row) {
  const of = kind === 'lock' ? { clientId, fencingToken } : { clientId: '', fencingToken: 0 };
  return { ...of, held, waiting, silent: silent === true };
}
