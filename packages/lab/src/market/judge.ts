/** Compares an expectation with the measurements. */
import type { Cell } from './result.ts';
import { settingOf } from './setting.ts';

export interface Expectation {
  readonly holds: boolean;
  /** Begins with "holds: " or "does not hold: ". */
  readonly text: string;
  readonly why?: string;
}

/** A smaller ratio than this counts as equal, so that no expectation holds by it. */
export const LEVEL = 1.05;

interface Compared {
  /** What is expected, and by whom. */
  readonly claim: string;
  readonly cells: readonly [one: Cell, other: Cell];
  readonly by: (cell: Cell) => number;
  readonly shown: (value: number) => string;
  /** Whether the smaller or the larger value is better. */
  readonly better: 'less' | 'more';
  /** How many times better it has to be. */
  readonly times?: number;
  readonly why: string;
}

/** Expects the second cell to be better than the first. */
export function compared({ claim, cells, by, shown, better, times = LEVEL, why }: Compared): Expectation {
  const [one, other] = cells;
  const ratio = better === 'more' ? by(other) / by(one) : by(one) / by(other);
  const figures = `${shown(by(other))} (${other.label}) against ${shown(by(one))} (${one.label})`;
  const measured = `${claim}. Measured at ${settingOf(other)}: ${figures}`;
  if (!(by(one) > 0 && by(other) > 0))
    return judged(
      false,
      `${measured}, too few operations to compare`,
      'the run was too short; raise --seconds.',
    );
  // Rounded down, so that a near miss does not read as the expected factor.
  const factor = Math.floor((100 * by(other)) / by(one)) / 100;
  const isLevel = Math.max(ratio, 1 / ratio) < LEVEL;
  return judged(
    ratio >= times,
    `${measured}, ${isLevel ? 'about the same' : `${factor} times as high`}`,
    why,
  );
}

/** @param why the reason, which is given only if the expectation does not hold */
export function judged(holds: boolean, figures: string, why: string): Expectation {
  return holds ? { holds, text: `holds: ${figures}.` } : { holds, text: `does not hold: ${figures}.`, why };
}
