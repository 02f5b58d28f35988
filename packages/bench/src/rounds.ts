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

export interface Runner<T> {
  readonly contender: Contender;
  readonly measured: T[];
  /** Why it was dropped. */
  failed?: string;
}

/** Hands over a resource, to be disposed of after the last round. */
type Own = <R extends AsyncDisposable>(resource: R) => R;

/**
 * @param open returns the function that runs one round
 * @param warmUpRounds extra rounds at the start, whose results are discarded
 */
export async function inRounds<T>(
  contenders: readonly Contender[],
  rounds: number,
  open: (contender: Contender, own: Own) => Promise<() => Promise<T>>,
  warmUpRounds = 1,
): Promise<Runner<T>[]> {
  const runners = contenders.map((contender) => ({ contender, measured: [] as T[] }) as Runner<T>);
  const steps = new Map<Runner<T>, () => Promise<T>>();
  const resources: AsyncDisposable[] = [];
  const own: Own = (resource) => {
    resources.push(resource);
    return resource;
  };
  for (const runner of runners)
    await unlessFailed(runner, async () => {
      const step = await open(runner.contender, own);
      for (let i = 0; i < warmUpRounds; i++) await step();
      steps.set(runner, step);
    });
  for (let i = 0; i < rounds; i++)
    for (const runner of i % 2 === 0 ? runners : runners.toReversed())
      await unlessFailed(runner, async () => {
        const one = await steps.get(runner)?.();
        if (one !== undefined) runner.measured.push(one);
      });
  await Promise.all(resources.map((resource) => resource[Symbol.asyncDispose]()));
  return runners;
}

const MAX_WARM_UP_STEPS = 20;

/**
 * Repeats a step until the last five are no more than 3 % faster than the five before. V8 keeps optimising
 * for tens of thousands of calls, and for longer in a larger library.
 * @param step resolves with its rate
 */
export async function warmUntilFlat(step: () => Promise<number>): Promise<void> {
  const rates: number[] = [];
  const isFlat = () => rates.length >= 10 && median(rates.slice(-5)) <= 1.03 * median(rates.slice(-10, -5));
  while (!isFlat() && rates.length < MAX_WARM_UP_STEPS) rates.push(await step());
}

async function unlessFailed<T>(runner: Runner<T>, step: () => Promise<void>): Promise<void> {
  if (runner.failed !== undefined) return;
  try {
    await within(ROUND_TIMEOUT_MS, step());
  } catch (error) {
    runner.failed = messageOf(error);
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
