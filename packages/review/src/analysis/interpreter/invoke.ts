/** Inlines a function defined in the reviewed files. */

import { type Fn, isJsOrTs, type Parameter } from '../../syntax/code.ts';
import { DURATION } from '../../vocabulary.ts';
import { isActive } from '../symbols/callee.ts';
import { mergePaths, type Outcome } from '../values/outcome.ts';
import type { Scope, State } from '../values/scope.ts';
import { type Arg, NULL, unknown, type Value } from '../values/value.ts';
import type { Interpreter } from './interpreter.ts';
import { on } from './invocation.ts';
import { mayStop } from './stops.ts';

const MAX_DEPTH = 9;

export function invokeValue(
  interpreter: Interpreter,
  fn: Value,
  args: readonly Arg[],
  state: State,
  scope: Scope,
  line: number,
): Outcome[] {
  if (fn.is !== 'function') return [{ how: 'on', value: unknown('result'), state }];
  return invoke(interpreter, fn.fn, args, state, scope, line, { self: fn.scope.self, outer: fn.scope });
}

interface InvokeOptions {
  /** The receiver, for a method. */
  readonly self?: Value | undefined;
  /** The scope that a closure has captured. */
  readonly outer?: Scope;
  /** The identifiers in the first argument of the call. */
  readonly keyName?: string;
}

export function invoke(
  interpreter: Interpreter,
  fn: Fn,
  args: readonly Arg[],
  state: State,
  caller: Scope,
  line: number,
  { self, outer, keyName }: InvokeOptions = {},
): Outcome[] {
  if (isActive(fn, caller))
    return [
      {
        how: 'return',
        value: unknown('the same again'),
        state: interpreter.note(state, caller, line, { what: 'recurse', key: '' }),
      },
    ];
  if (caller.depth > MAX_DEPTH || fn.body.is === 'nothing')
    return on(unknown(fn.name), mayStop(interpreter, { name: fn.name, args }, line, state, caller));
  interpreter.called(fn);
  const block = args.find(({ value }) => value.is === 'function')?.value;
  // A named function that is used as a value comes with a scope of its own, which captures nothing.
  const isOwnScope = fn.name !== '' && outer?.fn === fn;
  const scope = interpreter.scope(fn, {
    unit: fn.unit,
    caller,
    callLine: line,
    args,
    ...(outer && !isOwnScope && { outer }),
    ...(self && { self }),
    ...(block && { block }),
    ...(keyName && { keyName }),
  });
  const outcomes = interpreter.body(fn, bindParameters(interpreter, args, state, scope), scope);
  return mergePaths(outcomes.map((one) => (one.how === 'return' ? { ...one, how: 'on' } : one)));
}

function bindParameters({ names }: Interpreter, args: readonly Arg[], state: State, scope: Scope): State {
  const { fn } = scope;
  // JavaScript passes `undefined` for an omitted argument. A callback without arguments has an unknown caller.
  const omittedIsNull = args.length > 0 && isJsOrTs(fn.unit.language) && fn.name !== '';
  return fn.parameters.reduce((now, parameter, position) => {
    const value =
      argumentFor(parameter, position, args) ??
      (parameter.byDefault && names.constant(parameter.byDefault, fn.unit, fn.owner)) ??
      (omittedIsNull ? NULL : unknown(parameter.name));
    return names.bind(parameter, value, now, scope);
  }, state);
}

/** What the call passes for this parameter, by name or by position. */
function argumentFor(parameter: Parameter, position: number, args: readonly Arg[]): Value | undefined {
  const unnamed = args.filter(({ name }) => name === undefined);
  const named = args.filter(({ name }) => name !== undefined);
  if (parameter.rest === 'keyword')
    return { is: 'object', entries: named.map((one) => [one.name ?? '', one.value]) };
  if (parameter.rest === 'positional') {
    const items = unnamed.slice(position).map((one) => one.value);
    return { is: 'list', items, ...(items.length > 0 && { exact: true }) };
  }
  const positional = unnamed[position];
  // A Ruby block follows the last argument, but does not stand for a duration that was left out.
  const isBlock = positional?.isBlock && parameter.byDefault !== undefined && DURATION.test(parameter.name);
  return (
    named.find(({ name }) => name === parameter.name)?.value ?? (isBlock ? undefined : positional?.value)
  );
}
