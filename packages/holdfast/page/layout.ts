/**
 * Places the boxes of the wait-for graph, and routes its arrows so that none passes behind a box.
 *
 * Most waits are drawn in columns, with each waiter to the left of what it waits for. That works only while
 * every arrow ends in the next column. A part of the graph that has a cycle or a shortcut, or is too wide for
 * the window, is *stacked* instead: its boxes form one column, which also fits a phone, and its long arrows run
 * in vertical *lanes* beside them.
 */
import { cyclicLinks, type Graph, inWaitingOrder, type Link, neighboursIn, reachableFrom } from './graph.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** All lengths are in pixels. */
interface Layout {
  /** The top left corner of each node's box. */
  readonly corners: ReadonlyMap<string, Point>;
  /** The SVG path of each link's arrow. */
  readonly paths: ReadonlyMap<Link, string>;
  readonly width: number;
  readonly height: number;
}

type HeightOf = (id: string) => number;

export const BOX_WIDTH = 190;
const MARGIN = 8;
/** Between two boxes. In a stack, the gap has to take an arrow. */
const GAP = { column: 54, row: 16, stacked: 24 };
/** From the boxes to the first lane, and from one lane to the next. */
const LANE = { first: 22, step: 12 };
/** Round corners tell an arrow that joins a lane from one that crosses it. */
const RADIUS = 8;
/** Arrows enter and leave the side of a stacked box this far from its middle, so that they stay apart. */
const PORT_OFFSET = 6;
/** How often the rows of all columns are sorted. */
const SWEEPS = 4;

export function layout(graph: Graph, heightOf: HeightOf, maxWidth: number): Layout {
  const order = inWaitingOrder(graph);
  const columnOf = assignColumns(order, graph.links);
  const neighbours = neighboursIn(graph);
  const longLinks = graph.links.filter(({ from, to }) => columnOf(to) !== columnOf(from) + 1);
  const cutOff = graph.links.filter(({ to }) => widthOf(columnOf(to) + 1) > maxWidth);
  const stacked = new Set<string>();
  const cyclic = cyclicLinks(graph);
  const onCycle = new Set(cyclic.map(({ from }) => from));
  // Cycles come first, so that a deadlock is at the top of the page however many others wait behind it.
  const cyclesFirst = [...order.filter((id) => onCycle.has(id)), ...order.filter((id) => !onCycle.has(id))];
  for (const { from } of [...cyclic, ...longLinks, ...cutOff]) {
    if (stacked.has(from)) continue;
    const part = reachableFrom(from, neighbours);
    for (const id of cyclesFirst) if (part.has(id)) stacked.add(id);
  }
  const above = inStack(
    { ids: [...stacked], links: graph.links.filter(({ from }) => stacked.has(from)) },
    heightOf,
  );
  const rest = {
    ids: graph.ids.filter((id) => !stacked.has(id)),
    links: graph.links.filter(({ from }) => !stacked.has(from)),
  };
  const below = inColumns(rest, { columnOf, heightOf }, above.height);
  return {
    corners: new Map([...above.corners, ...below.corners]),
    paths: new Map([...above.paths, ...below.paths]),
    width: Math.max(above.width, below.width),
    height: above.height + below.height,
  };
}

function widthOf(columns: number): number {
  return columns * BOX_WIDTH + (columns - 1) * GAP.column + 2 * MARGIN;
}

/** Puts each node one column to the right of the furthest earlier node that points to it. */
function assignColumns(order: readonly string[], links: readonly Link[]): (id: string) => number {
  const columns = new Map<string, number>();
  for (const id of order) {
    const before = links.filter(({ to }) => to === id).map(({ from }) => columns.get(from) ?? -1);
    columns.set(id, Math.max(-1, ...before) + 1);
  }
  return (id) => columns.get(id) ?? 0;
}

/** The top of each row, and then the bottom of the last gap. */
function topsOf(heights: readonly number[], gap: number): number[] {
  const tops = [0];
  for (const height of heights) tops.push((tops.at(-1) ?? 0) + height + gap);
  return tops;
}

function inColumns(
  graph: Graph,
  { columnOf, heightOf }: Record<'columnOf' | 'heightOf', (id: string) => number>,
  top: number,
): Layout {
  const length = Math.max(-1, ...graph.ids.map(columnOf)) + 1;
  const columns = Array.from({ length }, (_, column) => graph.ids.filter((id) => columnOf(id) === column));
  const rowOf = assignRows(columns, neighboursIn(graph));
  const rowHeights: number[] = [];
  for (const id of graph.ids) rowHeights[rowOf(id)] = Math.max(rowHeights[rowOf(id)] ?? 0, heightOf(id));
  const tops = topsOf(rowHeights, GAP.row);
  const step = BOX_WIDTH + GAP.column;
  const cornerOf = (id: string): Point => ({
    x: MARGIN + columnOf(id) * step,
    y: top + MARGIN + (tops[rowOf(id)] ?? 0),
  });
  const pathOf = (link: Link): string => {
    const [from, to] = [cornerOf(link.from), cornerOf(link.to)];
    const start = from.y + heightOf(link.from) / 2;
    const [dx, dy] = [GAP.column, to.y + heightOf(link.to) / 2 - start];
    return `M${from.x + BOX_WIDTH} ${start}c40 0 ${dx - 40} ${dy} ${dx} ${dy}`;
  };
  return {
    corners: new Map(graph.ids.map((id) => [id, cornerOf(id)])),
    paths: new Map(graph.links.map((link) => [link, pathOf(link)])),
    width: widthOf(length),
    height: tops.at(-1) ?? 0,
  };
}

/** Sorts each column so that its nodes are level with their neighbours, which reduces crossings. */
function assignRows(
  columns: readonly string[][],
  neighbours: ReadonlyMap<string, readonly string[]>,
): (id: string) => number {
  const rows = new Map(columns.flatMap((ids) => ids.map((id, row) => [id, row] as const)));
  const rowOf = (id: string): number => rows.get(id) ?? 0;
  const idealRow = (id: string): number => {
    const around = (neighbours.get(id) ?? []).map(rowOf);
    return around.length === 0 ? rowOf(id) : around.reduce((a, b) => a + b, 0) / around.length;
  };
  for (let sweep = 0; sweep < SWEEPS; sweep++)
    for (const ids of columns) {
      ids.sort((a, b) => idealRow(a) - idealRow(b));
      for (const [row, id] of ids.entries()) rows.set(id, row);
    }
  return rowOf;
}

/** An arrow to the next box goes straight down. Other arrows go down on the right, or up on the left. */
function inStack({ ids, links }: Graph, heightOf: HeightOf): Layout {
  const rowOf = (id: string): number => ids.indexOf(id);
  const upward = links.filter(({ from, to }) => rowOf(to) < rowOf(from));
  const downward = links.filter(({ from, to }) => rowOf(to) > rowOf(from) + 1);
  const [leftLanes, rightLanes] = [assignLanes(upward, rowOf), assignLanes(downward, rowOf)];
  const left = MARGIN + Math.max(0, ...leftLanes.values());
  const tops = topsOf(ids.map(heightOf), GAP.stacked);
  const topOf = (id: string): number => MARGIN + (tops[rowOf(id)] ?? 0);
  const pathOf = ({ from, to }: Link): string => {
    const rows = rowOf(to) - rowOf(from);
    if (rows === 1) return `M${left + BOX_WIDTH / 2} ${topOf(from) + heightOf(from)}V${topOf(to)}`;
    // An upward arrow is a downward one turned by 180 degrees, so one sign serves both axes.
    const sign = Math.sign(rows);
    const [side, lanes] = sign > 0 ? [left + BOX_WIDTH, rightLanes] : [left, leftLanes];
    const lane = side + sign * (lanes.get(to) ?? 0);
    const start = topOf(from) + heightOf(from) / 2 + sign * PORT_OFFSET;
    const end = topOf(to) + heightOf(to) / 2 - sign * PORT_OFFSET;
    const r = sign * RADIUS;
    return `M${side} ${start}H${lane - r}q${r} 0 ${r} ${r}V${end - r}q0 ${r} ${-r} ${r}H${side}`;
  };
  return {
    corners: new Map(ids.map((id) => [id, { x: left, y: topOf(id) }])),
    paths: new Map(links.map((link) => [link, pathOf(link)])),
    width: left + BOX_WIDTH + Math.max(0, ...rightLanes.values()) + MARGIN,
    height: tops.at(-1) ?? 0,
  };
}

/**
 * For each node that the links point to, the distance of its lane from the boxes. All arrows to one node
 * share a lane, so a long queue needs only one. Short lanes lie nearest to the boxes, which reduces
 * crossings.
 */
function assignLanes(links: readonly Link[], rowOf: (id: string) => number): Map<string, number> {
  const spans = [...new Set(links.map(({ to }) => to))].map((id) => {
    const rows = [id, ...links.filter(({ to }) => to === id).map(({ from }) => from)].map(rowOf);
    return { id, first: Math.min(...rows), last: Math.max(...rows) };
  });
  spans.sort((a, b) => a.last - a.first - (b.last - b.first));
  const distances = new Map<string, number>();
  for (const { id, first, last } of spans) {
    const overlapping = spans.filter((other) => other.first <= last && first <= other.last);
    const taken = new Set(overlapping.map((other) => distances.get(other.id)));
    let distance = LANE.first;
    while (taken.has(distance)) distance += LANE.step;
    distances.set(id, distance);
  }
  return distances;
}
