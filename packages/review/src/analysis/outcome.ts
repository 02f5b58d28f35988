/** How a piece of code may end. */
import { mark, type State } from './scope.ts';
import { truth, type Value } from './value.ts';

export interface Outcome {
  readonly how: 'on' | 'return' | 'throw' | 'break' | 'continue' | 'retry';
  readonly value: Value;
  readonly state: State;
}

/** Above this count, paths that differ only in unknowns are merged. */
const MANY = 8;
const TOO_MANY = 48;

/** Merges equivalent paths. */
export function mergePaths(outcomes: readonly Outcome[]): Outcome[] {
  if (outcomes.length < 2) return [...outcomes];
  const once = (name: (one: Outcome) => string) =>
    [...new Map([...outcomes].reverse().map((one) => [name(one), one])).values()].reverse();
  const value = ({ value: said }: Outcome) =>
    said.is === 'constant' || said.is === 'reply' ? JSON.stringify(said) : said.is;
  const exact = once((one) => `${one.how} ${value(one)} ${mark(one.state)}`);
  if (exact.length <= MANY) return exact;
  const merged = once((one) => `${one.how} ${truth(one.value)} ${one.state.steps?.mark} ${one.state.failed}`);
  // An even sample: the first paths alone would all share the first branch.
  const stride = Math.ceil(merged.length / TOO_MANY);
  return merged.filter((_, i) => i % stride === 0);
}
