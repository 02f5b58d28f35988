/**
 * Runs every interleaving of a scenario, one after the other, by a depth-first search over the choices. Each
 * interleaving runs from the start, as in stateless model checkers (VeriSoft, Godefroid 1997). If there are
 * more interleavings than the bound, it runs a random sample from a seed, and estimates the number of
 * interleavings from it (Knuth, "Estimating the efficiency of backtrack programs", 1975).
 */
import { seededRandom } from '@holdfast/testkit';
import type { Connections } from './connections.ts';
import type { Exploration, Scenario } from './scenario.ts';
import { type Run, Scheduler } from './scheduler.ts';

export interface Bounds {
  /** If there are more interleavings than this, a sample is run. */
  readonly maxOrders: number;
  readonly seed: number;
  /** Called from time to time with the number of runs so far, including repeated interleavings. */
  readonly progress?: (runs: number) => void;
}

/** One choice of an interleaving: the index of the chosen option, and how many there were. */
export interface Choice {
  taken: number;
  readonly of: number;
}

export async function explore(
  scenario: Scenario,
  connections: Connections,
  given: Bounds,
): Promise<Exploration> {
  const bounds = { ...given, maxOrders: Math.min(given.maxOrders, scenario.maxOrders ?? given.maxOrders) };
  const startedAt = performance.now();
  const skipped = await missingCommand(scenario, connections);
  if (skipped !== undefined) return { ...NOTHING, scenario, skipped };
  const tally = new Tally();
  const runInterleaving = async (pick: (depth: number, count: number) => number) => {
    const choices: Choice[] = [];
    const run = await new Scheduler(scenario, connections, false).run((count) => {
      const taken = pick(choices.length, count);
      choices.push({ taken, of: count });
      return taken;
    });
    tally.add(run, choices);
    if (tally.runs % 50 === 0) bounds.progress?.(tally.runs);
    return choices;
  };
  const complete = await exploreAll(runInterleaving, bounds.maxOrders);
  const share = complete ? 1 : await sample(runInterleaving, bounds, tally);
  return {
    scenario,
    orders: tally.orders,
    bad: tally.bad,
    complete,
    share,
    shortest: tally.best && (await shown(scenario, connections, tally.best)),
    tookMs: performance.now() - startedAt,
  };
}

const NOTHING = { orders: 0, bad: 0, complete: false, share: 0, shortest: undefined, tookMs: 0 };

/**
 * Finds out whether the server lacks a command, by trying it. Version numbers do not show that, since those
 * of Redis and Valkey mean different things.
 */
async function missingCommand({ needs, since }: Scenario, { own }: Connections): Promise<string | undefined> {
  const [command, ...args] = needs ?? [];
  if (command === undefined) return undefined;
  const reply = await own.call(command, args).catch((error: Error) => error);
  if (!(reply instanceof Error)) return undefined;
  if (!/unknown command/i.test(reply.message)) throw reply;
  return `this server does not support ${command}${since ? `, which needs ${since} or later` : ''}`;
}

type RunInterleaving = (pick: (depth: number, count: number) => number) => Promise<Choice[]>;

/** Resolves with false if there are more interleavings than the bound. */
export async function exploreAll(runInterleaving: RunInterleaving, maxOrders: number): Promise<boolean> {
  let prefix: number[] | undefined = [];
  for (let orders = 0; prefix !== undefined; orders++) {
    if (orders >= maxOrders) return false;
    const given: readonly number[] = prefix;
    prefix = next(await runInterleaving((depth) => given[depth] ?? 0));
  }
  return true;
}

/** The choices that lead to the next interleaving; `undefined` after the last one. */
function next(choices: readonly Choice[]): number[] | undefined {
  const at = choices.findLastIndex(({ taken, of }) => taken + 1 < of);
  if (at < 0) return undefined;
  return choices.slice(0, at + 1).map(({ taken }, i) => (i === at ? taken + 1 : taken));
}

/** Runs `maxOrders` random interleavings. Returns an estimate of which part of all interleavings was run. */
async function sample(
  runInterleaving: RunInterleaving,
  { maxOrders, seed }: Bounds,
  tally: Tally,
): Promise<number> {
  const draw = seededRandom(seed);
  let sum = 0;
  for (let i = 0; i < maxOrders; i++) {
    const choices = await runInterleaving((_, count) => Math.floor(draw() * count));
    sum += choices.reduce((product, { of }) => product * of, 1);
  }
  return Math.min(1, tally.orders / (sum / maxOrders));
}

/** Runs an interleaving once more, and records the keys after each step. */
async function shown(scenario: Scenario, connections: Connections, choices: readonly Choice[]) {
  let depth = 0;
  const run = await new Scheduler(scenario, connections, true).run(() => choices[depth++]?.taken ?? 0);
  if (run.why === undefined) throw new Error(`${scenario.name}: a failing interleaving passed on replay`);
  return { why: run.why, lines: run.lines };
}

/** Counts the interleavings. An interleaving that was drawn several times counts once. */
class Tally {
  runs = 0;
  bad = 0;
  best: readonly Choice[] | undefined;
  private bestSize: readonly [number, number] = [Number.POSITIVE_INFINITY, 0];
  private readonly seen = new Set<string>();

  get orders(): number {
    return this.seen.size;
  }

  add({ why, lines, switches }: Run, choices: readonly Choice[]): void {
    this.runs++;
    const order = choices.map(({ taken }) => taken).join();
    if (this.seen.has(order)) return;
    this.seen.add(order);
    if (why === undefined) return;
    this.bad++;
    const [length, turns] = this.bestSize;
    if (lines.length > length || (lines.length === length && switches >= turns)) return;
    this.best = choices;
    this.bestSize = [lines.length, switches];
  }
}
