/** Applies an assignment to a path: to a variable, a field, a property or a destructuring pattern. */

import type { Code } from '../../syntax/code.ts';
import { DURATION } from '../../vocabulary.ts';
import { withDefault } from '../values/expiry-amount.ts';
import { entry, memberOf, part } from '../values/operators.ts';
import { get, type Scope, type State, set, withExpiry } from '../values/scope.ts';
import { assignedTo } from '../values/source.ts';
import { NULL, type Value } from '../values/value.ts';
import type { Interpreter } from './interpreter.ts';
import { successAfterError } from './tries.ts';

interface Assignment {
  readonly interpreter: Interpreter;
  readonly scope: Scope;
  /** The target is a new variable of this scope, even if an outer scope has one of that name. */
  readonly declares: boolean;
}

type Target<Kind extends Code['is']> = Extract<Code, { is: Kind }>;

export function assign(assignment: Assignment, target: Code, value: Value, before: State): State {
  const state = mayDecideExpiry(target, value) ? withExpiry(before, value) : before;
  switch (target.is) {
    case 'list':
      return unpackList(assignment, target, value, state);
    case 'object':
      return unpackObject(assignment, target, value, state);
    case 'member':
    case 'index':
      return assignProperty(assignment, target, value, state);
    case 'name':
      return assignVariable(assignment, target, assignedTo(target.name, value), state);
    default:
      return state;
  }
}

function mayDecideExpiry(target: Code, value: Value): boolean {
  if (value.is === 'made' && value.name === 'options') return true;
  const label = target.is === 'index' ? target.index : target;
  return DURATION.test('name' in label ? label.name : (constantText(label) ?? ''));
}

const constantText = (code: Code): string | undefined =>
  code.is === 'constant' ? String(code.value) : undefined;

/** `[first, second] = value`, and Go's `ok, err := value`. */
function unpackList(assignment: Assignment, target: Target<'list'>, value: Value, state: State): State {
  const items = value.is === 'answer' ? [value.value, value.error] : value.is === 'list' ? value.items : [];
  return target.items.reduce(
    (now, one, i) => assign(assignment, one, items[i] ?? part(value, { is: 'constant', value: i }), now),
    state,
  );
}

/** `{ key, ttl = 30 } = value` */
function unpackObject(assignment: Assignment, target: Target<'object'>, value: Value, state: State): State {
  const { interpreter, scope } = assignment;
  const allEntriesKnown =
    value.is === 'object' && value.entries.length > 0 && entry(value, '...') === undefined;
  return target.entries.reduce((now, [key, one]) => {
    const name = constantText(key) ?? '';
    // An `assign` in a pattern is a default.
    const byDefault = one.is === 'assign' ? interpreter.names.constant(one.value, scope.unit) : undefined;
    const absent = allEntriesKnown ? (byDefault ?? NULL) : withDefault(memberOf(value, name), byDefault);
    return assign(assignment, one.is === 'assign' ? one.target : one, entry(value, name) ?? absent, now);
  }, state);
}

/** `this.ttl = value`, `options.ttl = value` or `options['ttl'] = value`. Deeper targets are ignored. */
function assignProperty(
  assignment: Assignment,
  target: Target<'member' | 'index'>,
  value: Value,
  state: State,
): State {
  const { interpreter, scope } = assignment;
  if (target.is === 'member' && target.of.is === 'self')
    return set(state, `self ${scope.class?.name}.${target.name}`, assignedTo(target.name, value));
  if (target.of.is !== 'name') return state;
  const whole = interpreter.names.variable(target.of.name, state, scope);
  if (whole?.is !== 'object' && whole?.is !== 'list') return state;
  const name = target.is === 'member' ? target.name : (constantText(target.index) ?? '0');
  const entries =
    whole.is === 'object' ? whole.entries : whole.items.map((item, i) => [String(i), item] as const);
  // Values are immutable, so the variable gets a changed copy.
  const changed: Value = { is: 'object', entries: [...entries, [name, value]] };
  return assign({ ...assignment, declares: false }, target.of, changed, state);
}

/** A bare name is a variable of the nearest scope that has it, else a declared field, else a new variable. */
function assignVariable(
  { interpreter, scope, declares }: Assignment,
  { name, line }: Target<'name'>,
  value: Value,
  before: State,
): State {
  const isFlag = value.is === 'constant' || value.is === 'reply';
  const state = isFlag ? successAfterError(interpreter, value, before, scope, line) : before;
  if (declares) return set(state, `${scope.id}.${name}`, value);
  let home: Scope | undefined = scope;
  while (home !== undefined && get(state, `${home.id}.${name}`) === undefined) home = home.outer;
  if (home === undefined && scope.class?.types.has(name))
    return set(state, `self ${scope.class.name}.${name}`, value);
  return set(state, `${(home ?? scope).id}.${name}`, value);
}
