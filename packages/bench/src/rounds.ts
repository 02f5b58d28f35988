/**
 * Interleaves the rounds of all contenders, so that a slow phase of the machine affects them alike. Every
 * other round runs in reverse, since a contender also suffers from its predecessor's clean-up. One that
 * hangs or throws is dropped.
 */
import { within } from './bounded.ts';
import { type Contender, messageOf } from './libraries/contender.ts';
import { type Row, rowOf } from './part.ts';
import { median, trimmedMean } from './stats.ts';

const ROUND_TIMEOUT_MS = 300_000;

export interface Runner<T, C = Contender> {
  readonly contender: C;
  readonly measured: T[];
  /** Why it was dropped. */
  failed?: string;
}

/** Hands over a resource, to be disposed of after the last round. */
type Own = <R extends AsyncDisposable>(resource: R) => R;

/** Hands over a step that resolves with its rate, to be repeated before the rounds until that is flat. */
type WarmUpWith = (step: () => Promise<number>) => void;

/**
 * The contenders also take turns while they warm up, so that all begin the first round equally warm.
 * @param open returns the function that runs one round
 * @param warmUpRounds extra rounds at the start, whose results are discarded
 */
export async function inRounds<T, C = Contender>(
  contenders: readonly C[],
  rounds: number,
  open: (contender: C, own: Own, warmUpWith: WarmUpWith) => Promise<() => Promise<T>>,
  warmUpRounds = 1,
): Promise<Runner<T, C>[]> {
  const runners = contenders.map((contender) => ({ contender, measured: [] as T[] }) as Runner<T, C>);
  const steps = new Map<Runner<T, C>, () => Promise<T>>();
  const resources: AsyncDisposable[] = [];
  const own: Own = (resource) => {
    resources.push(resource);
    return resource;
  };
  const warmUps: (() => Promise<number>)[] = [];
  for (const runner of runners) {
    // The rate of a dropped contender is 0, which is flat.
    const warmUpWith: WarmUpWith = (step) =>
      warmUps.push(async () => (await unlessFailed(runner, step)) ?? 0);
    await unlessFailed(runner, async () => steps.set(runner, await open(runner.contender, own, warmUpWith)));
  }
  await warmUntilFlat(...warmUps);
  const runRound = (runner: Runner<T, C>) => unlessFailed(runner, async () => steps.get(runner)?.());
  for (let i = 0; i < warmUpRounds; i++) for (const runner of runners) await runRound(runner);
  for (let i = 0; i < rounds; i++)
    for (const runner of i % 2 === 0 ? runners : runners.toReversed()) {
      const one = await runRound(runner);
      if (one !== undefined) runner.measured.push(one);
    }
  await Promise.all(resources.map((resource) => resource[Symbol.asyncDispose]()));
  return runners;
}

const MAX_WARM_UP_STEPS = 20;

/**
 * Repeats the steps in turn until each has once been flat: its last five rates were no more than 3 % above
 * the five before. V8 keeps optimising for tens of thousands of calls, and for longer in a larger library.
 * @param steps each resolves with its rate
 */
export async function warmUntilFlat(...steps: (() => Promise<number>)[]): Promise<void> {
  const all = steps.map((step) => ({ step, rates: [] as number[], wasFlat: false }));
  for (let i = 0; i < MAX_WARM_UP_STEPS && !all.every(({ wasFlat }) => wasFlat); i++)
    for (const one of all) {
      one.rates.push(await one.step());
      one.wasFlat ||= isFlat(one.rates);
    }
}

const isFlat = (rates: readonly number[]): boolean =>
  rates.length >= 10 && median(rates.slice(-5)) <= 1.03 * median(rates.slice(-10, -5));

async function unlessFailed<T>(
  runner: Runner<unknown, unknown>,
  step: () => Promise<T>,
): Promise<T | undefined> {
  if (runner.failed !== undefined) return undefined;
  try {
    return await within(ROUND_TIMEOUT_MS, step());
  } catch (error) {
    runner.failed = messageOf(error);
    return undefined;
  }
}

/** Each figure, summarised over the rounds. */
export function summaryRow<T>(
  { contender, measured, failed }: Runner<T>,
  figuresOf: (round: T, index: number) => Record<string, number>,
  summarise: (values: readonly number[]) => number = trimmedMean,
): Row {
  if (failed !== undefined) return rowOf(contender, {}, `did not run: ${failed}`);
  const rounds = measured.map(figuresOf);
  const figures = [...new Set(rounds.flatMap(Object.keys))].map((id) => [
    id,
    summarise(rounds.flatMap((round) => round[id] ?? [])),
  ]);
  return rowOf(contender, Object.fromEntries(figures));
}
