/** The possible outcomes of evaluating code. */
import { fingerprint, type State } from './scope.ts';
import { shapeOf, truth, type Value } from './value.ts';

/** How one path leaves a piece of code. */
export interface Outcome {
  /** `on`: it ends normally, and the path goes on with the next statement. */
  readonly how: 'on' | 'return' | 'throw' | 'break' | 'continue' | 'retry';
  readonly value: Value;
  readonly state: State;
}

/** Continues the paths that go on. Those that have returned or thrown stay as they are. */
export function andThen(outcomes: readonly Outcome[], next: (outcome: Outcome) => Outcome[]): Outcome[] {
  return outcomes.flatMap((outcome) => (outcome.how === 'on' ? next(outcome) : [outcome]));
}

/** Runs `cleanup` on every path, as a `finally` block that cannot change how the path ends. */
export function withCleanup(outcomes: readonly Outcome[], cleanup: (state: State) => Outcome[]): Outcome[] {
  return outcomes.flatMap((outcome) => cleanup(outcome.state).map(({ state }) => ({ ...outcome, state })));
}

/** Above this count, paths that differ only in unknowns are merged. */
const MERGE_THRESHOLD = 8;
const MAX_PATHS = 48;

/** Merges equivalent paths. */
export function mergePaths(outcomes: readonly Outcome[]): Outcome[] {
  if (outcomes.length < 2) return [...outcomes];
  const uniqueBy = (name: (one: Outcome) => string): Outcome[] => {
    const firsts = new Map<string, Outcome>();
    for (const one of outcomes) {
      // The first of equal paths is kept, in the place of the last.
      const key = name(one);
      const first = firsts.get(key) ?? one;
      firsts.delete(key);
      firsts.set(key, first);
    }
    return [...firsts.values()];
  };
  const value = ({ value: said }: Outcome) =>
    said.is === 'constant' || said.is === 'reply' ? JSON.stringify(said) : shapeOf(said);
  const exact = uniqueBy((one) => `${one.how} ${value(one)} ${fingerprint(one.state)}`);
  if (exact.length <= MERGE_THRESHOLD) return exact;
  const result = ({ value: said }: Outcome) => (said.is === 'exit' ? shapeOf(said) : truth(said));
  const merged = uniqueBy(
    (one) =>
      `${one.how} ${result(one)} ${one.state.steps?.fingerprint} ${one.state.failed} ${one.state.halted} ${one.state.expiries}`,
  );
  // An even sample: the first paths alone would all share the first branch.
  const stride = Math.ceil(merged.length / MAX_PATHS);
  return merged.filter((_, i) => i % stride === 0);
}
