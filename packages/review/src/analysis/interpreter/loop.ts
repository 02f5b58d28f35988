/** Unrolls a loop zero, one and two times. */
import type { Code } from '../../syntax/code.ts';
import { walk } from '../../syntax/walk.ts';
import { mergePaths, type Outcome } from '../values/outcome.ts';
import { events, get, nextRound, type Scope, type State, set } from '../values/scope.ts';
import { NULL, TRUE, truth, unknown } from '../values/value.ts';
import { test } from './conditions.ts';
import type { Interpreter } from './interpreter.ts';

const ROUNDS = 2;

export function runLoop(
  interpreter: Interpreter,
  code: Code & { is: 'loop' },
  state: State,
  scope: Scope,
): Outcome[] {
  const left: Outcome[] = [];
  let active: Outcome[] = [{ how: 'on', value: NULL, state: widenCounters(code, state, scope) }];
  const check = (outcomes: readonly Outcome[]) =>
    outcomes.flatMap((one) => {
      const tested = code.test ? test(interpreter, code.test, one.state, scope) : [{ ...one, value: TRUE }];
      left.push(
        ...tested
          .filter(({ how, value }) => how !== 'on' || !truth(value))
          .map((out) => (out.how === 'on' ? { ...out, value: NULL } : out)),
      );
      return tested.filter(({ how, value }) => how === 'on' && truth(value));
    });
  const over = code.over === undefined ? undefined : interpreter.names.variable(code.over, state, scope);
  const hasItems = over?.is === 'list' && over.exact;
  // The second round shows retries, which a holder is past. A function that is short of steps does without it.
  const isHolder =
    interpreter.shallow && events(state).some((one) => one.what === 'acquire' && one.got === 'yes');
  for (let round = 0; round < (isHolder ? 1 : ROUNDS); round++) {
    if (!code.testLast && !(hasItems && round === 0)) active = check(active);
    const done = active.flatMap((one) => interpreter.run(code.body, one.state, scope));
    left.push(...done.filter(({ how }) => how === 'return' || how === 'throw' || how === 'retry'));
    left.push(...done.filter(({ how }) => how === 'break').map((one): Outcome => ({ ...one, how: 'on' })));
    active = mergePaths(
      done
        .filter(({ how }) => how === 'on' || how === 'continue')
        .map((one): Outcome => ({ ...one, how: 'on' })),
    );
    if (code.after) active = active.flatMap((one) => interpreter.run(code.after as Code, one.state, scope));
    active = active.map((one) => ({ ...one, state: nextRound(one.state) }));
    if (code.testLast) active = check(active);
    if (active.length === 0) break;
  }
  if (code.test && !code.testLast) check(active);
  // An infinite loop is followed only for the unrolled iterations.
  if (left.length === 0) left.push(...active);
  // Paths that iterated come first, so that they survive merging.
  return mergePaths(left.reverse());
}

/** Widens loop counters to unknown values. */
function widenCounters(code: Code, state: State, scope: Scope): State {
  let names = counted.get(code);
  if (names === undefined) {
    const found = new Set<string>();
    walk(code, (one) => {
      if (one.is === 'assign' && one.target.is === 'name') found.add(one.target.name);
    });
    counted.set(code, found);
    names = found;
  }
  let next = state;
  for (const name of names)
    for (let one: Scope | undefined = scope; one !== undefined; one = one.outer) {
      const key = `${one.id}.${name}`;
      const value = get(next, key);
      if (value?.is === 'constant' && typeof value.value === 'number') next = set(next, key, unknown(name));
    }
  return next;
}
const counted = new WeakMap<Code, ReadonlySet<string>>();
