/** Lays out the wait-for graph, with each waiter to the left of what it waits for. */

export interface Link {
  readonly from: string;
  readonly to: string;
}

export interface Position {
  readonly column: number;
  readonly row: number;
}

const SWEEPS = 4;

/** @returns the positions, and the links that are part of a cycle */
export function layout(
  ids: readonly string[],
  links: readonly Link[],
): { positions: Map<string, Position>; cyclic: Set<Link> } {
  const cyclic = cyclicLinks(ids, links);
  const acyclic = withoutBackEdges(ids, links);
  const column = new Map(ids.map((id) => [id, 0]));
  // The remaining graph is acyclic, so one pass per column is enough.
  for (let changed = true, turn = 0; changed && turn < ids.length; turn++) {
    changed = false;
    for (const { from, to } of acyclic) {
      const least = (column.get(from) ?? 0) + 1;
      if ((column.get(to) ?? 0) >= least) continue;
      column.set(to, least);
      changed = true;
    }
  }
  const columns: string[][] = [];
  for (const id of ids) {
    const at = column.get(id) ?? 0;
    columns[at] ??= [];
    columns[at].push(id);
  }
  const row = new Map(columns.flatMap((all) => (all ?? []).map((id, i) => [id, i] as const)));
  const neighbours = new Map<string, string[]>(ids.map((id) => [id, []]));
  for (const { from, to } of links) {
    neighbours.get(from)?.push(to);
    neighbours.get(to)?.push(from);
  }
  // Place each node level with its neighbours, to reduce crossings.
  const height = (id: string) => {
    const rows = (neighbours.get(id) ?? []).map((other) => row.get(other) ?? 0);
    return rows.length === 0 ? (row.get(id) ?? 0) : rows.reduce((a, b) => a + b, 0) / rows.length;
  };
  for (let sweep = 0; sweep < SWEEPS; sweep++)
    for (const all of columns) {
      if (all === undefined) continue;
      all.sort((a, b) => height(a) - height(b));
      for (const [i, id] of all.entries()) row.set(id, i);
    }
  return {
    positions: new Map(ids.map((id) => [id, { column: column.get(id) ?? 0, row: row.get(id) ?? 0 }])),
    cyclic,
  };
}

/** Removes the back edges of a depth-first search. */
function withoutBackEdges(ids: readonly string[], links: readonly Link[]): Link[] {
  const out = new Map<string, Link[]>(ids.map((id) => [id, []]));
  for (const link of links) out.get(link.from)?.push(link);
  const state = new Map<string, 'open' | 'done'>();
  const kept: Link[] = [];
  const visit = (id: string) => {
    state.set(id, 'open');
    for (const link of out.get(id) ?? []) {
      if (state.get(link.to) === 'open') continue;
      kept.push(link);
      if (!state.has(link.to)) visit(link.to);
    }
    state.set(id, 'done');
  };
  // Start with processes, so that a cycle begins at a waiter.
  for (const id of [...ids].sort((a, b) => Number(a.startsWith('lock ')) - Number(b.startsWith('lock '))))
    if (!state.has(id)) visit(id);
  return kept;
}

/** The links on a cycle, excluding those that only lead into one. */
function cyclicLinks(ids: readonly string[], links: readonly Link[]): Set<Link> {
  const out = new Map<string, Link[]>(ids.map((id) => [id, []]));
  for (const link of links) out.get(link.from)?.push(link);
  const reaches = (from: string, to: string) => {
    const seen = new Set([from]);
    for (const id of seen) for (const link of out.get(id) ?? []) seen.add(link.to);
    return seen.has(to);
  };
  return new Set(links.filter(({ from, to }) => reaches(to, from)));
}
