/** The graph of who waits for whom, and the search for cycles in it. Pure functions. */
import type { Wait } from './notes.ts';

/** A wait, with the holders that are in its way. */
export interface Edges {
  readonly wait: Wait;
  /** For each holder, what it waits for itself; an empty list if it does not wait. No entries if the holders are unknown. */
  readonly inTheWay: ReadonlyMap<string, readonly Wait[]>;
}

/** The waits by their id. */
export type Graph = ReadonlyMap<string, Edges>;

/**
 * The waits in one cycle with `start`; empty if there is none. Only stuck waits count. A wait is stuck if all holders of what it wants
 * wait themselves, and all their waits are stuck, too. If one holder of a semaphore is not waiting, it will release its permit; and if a
 * holder has several waits, the end of one of them may be enough for it to go on. So some deadlocks are found only later, when such other
 * waits are over.
 */
export function cycleOf(graph: Graph, start: string): readonly Wait[] {
  const stuck = stuckIn(graph);
  if (!stuck.has(start)) return [];
  const next = (id: string) => successors(graph, id).filter((one) => stuck.has(one));
  const from = reachable(next, start);
  return [...from].filter((id) => reachable(next, id).has(start)).map((id) => waitOf(graph, id));
}

function stuckIn(graph: Graph): Set<string> {
  const stuck = new Set(graph.keys());
  for (let before = -1; before !== stuck.size; ) {
    before = stuck.size;
    for (const id of stuck) if (!isStuck(graph.get(id), stuck)) stuck.delete(id);
  }
  return stuck;
}

function isStuck(edges: Edges | undefined, stuck: ReadonlySet<string>): boolean {
  if (edges === undefined || edges.inTheWay.size === 0) return false;
  return [...edges.inTheWay.values()].every(
    (waits) => waits.length > 0 && waits.every(({ id }) => stuck.has(id)),
  );
}

function successors(graph: Graph, id: string): string[] {
  return [...(graph.get(id)?.inTheWay.values() ?? [])].flat().map((wait) => wait.id);
}

function reachable(next: (id: string) => readonly string[], start: string): Set<string> {
  const seen = new Set<string>();
  const open = [...next(start)];
  for (let id = open.pop(); id !== undefined; id = open.pop()) {
    if (seen.has(id)) continue;
    seen.add(id);
    open.push(...next(id));
  }
  return seen;
}

/**
 * The wait to give up: that of the caller that has held something for the shortest time. All processes that see the cycle choose the same
 * one. It is not the wait that began last, since that caller often has nearly all it needs; if many try again at once, each would undo the
 * others' progress (a livelock). With this rule, the caller that has held something for the longest time always gets to its end, and then
 * the next one.
 */
export function victimOf(cycle: readonly Wait[]): Wait | undefined {
  return cycle.toSorted(byAge).at(-1);
}

function byAge(a: Wait, b: Wait): number {
  return a.heldSince - b.heldSince || (a.id < b.id ? -1 : 1);
}

/** The shortest way through the cycle from `start` back to it. */
export function shortestCycle(graph: Graph, cycle: readonly Wait[], start: string): readonly Wait[] {
  const inside = new Set(cycle.map(({ id }) => id));
  const ways: string[][] = [[start]];
  const seen = new Set<string>();
  for (let way = ways.shift(); way !== undefined; way = ways.shift()) {
    for (const id of successors(graph, way.at(-1) ?? start)) {
      if (id === start) return way.map((one) => waitOf(graph, one));
      if (!inside.has(id) || seen.has(id)) continue;
      seen.add(id);
      ways.push([...way, id]);
    }
  }
  return [];
}

function waitOf(graph: Graph, id: string): Wait {
  const edges = graph.get(id);
  if (edges === undefined) throw new Error(`no wait ${id}`);
  return edges.wait;
}

/**
 * Whether the second reading has the same waits with the same holders in their way. Then none of them ended in between, so all existed at
 * the same time.
 */
export function sameCycle(first: Graph, second: Graph, cycle: readonly Wait[]): boolean {
  return cycle.every(({ id }) => {
    const [before, after] = [first.get(id), second.get(id)];
    return (
      before !== undefined &&
      after !== undefined &&
      [...before.inTheWay.keys()].every((holder) => after.inTheWay.has(holder))
    );
  });
}
