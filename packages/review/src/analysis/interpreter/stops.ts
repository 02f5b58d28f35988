/**
 * Marks the code that may end a path although the interpreter goes on after it, such as an assertion. A call
 * that counts as work may throw too, but needs no mark, because its event says that it was not followed.
 */
import type { Call, Code } from '../../syntax/code.ts';
import { namesIn, walk } from '../../syntax/walk.ts';
import { THROWS } from '../../vocabulary.ts';
import { isLogger } from '../values/builtins.ts';
import type { Unfollowed } from '../values/event.ts';
import type { Outcome } from '../values/outcome.ts';
import { events, type Scope, type State } from '../values/scope.ts';
import { type Arg, truth, type Value } from '../values/value.ts';
import type { Interpreter } from './interpreter.ts';
import { languageCall } from './language-call.ts';

/** These match the receiver and the name, joined by dots. */
const EXIT = /^((sys|os|process|System|Environment|Deno|Kernel)\.)?(_?[eE]xit(Process)?|die)$/;
const GO_EXIT = /(^|\.)(panic|(Fatal|Panic)(f|ln)?)$/;
const ASSERTION = /^(assert(\.ok)?|invariant)$|(^|\.)(require|check)No[nt]Null$/;
/** `isLogging` skips these, although only a logger's are sure to return. */
const MAY_EXIT = /^(errorf?|fatal|exit|panic|require)$/i;

export const USE_OF_NULL = { name: 'null' };

export function mayStop(
  interpreter: Interpreter,
  code: Pick<Unfollowed, 'name' | 'call' | 'args'>,
  line: number,
  state: State,
  scope: Scope,
): State {
  return interpreter.note(state, scope, line, { what: 'may-stop', key: '', ...code });
}

/** After a Redis error, marks where the caller stops. The path itself is ended by `exit.ts`, or not at all. */
export function stopped(interpreter: Interpreter, line: number, state: State, scope: Scope): State {
  return events(state).some((event) => event.what === 'acquire' && event.got === 'error')
    ? interpreter.note(state, scope, line, { what: 'stop', key: '' })
    : state;
}

/**
 * In Ruby, an unknown name that is a statement or a branch of its own is a call: `give_up unless locked`. As the
 * `result` of a method, it may only read an attribute.
 */
export function bareCallAt(
  name: string,
  line: number,
  { fn, unit }: Scope,
): 'statement' | 'result' | undefined {
  if (unit.language !== 'ruby') return undefined;
  const isName = (one: Code | undefined): boolean =>
    one?.is === 'name' && one.name === name && one.line === line;
  let isStatement = false;
  walk(fn.body, (code) => {
    isStatement ||= statementsOf(code).some(isName);
  });
  if (!isStatement) return undefined;
  return resultsOf(fn.body).some(isName) ? 'result' : 'statement';
}

function resultsOf(code: Code | undefined): readonly (Code | undefined)[] {
  if (code === undefined) return [];
  const parts = code.is === 'block' ? code.items.slice(-1) : statementsOf(code);
  return parts.length === 0 ? [code] : parts.flatMap(resultsOf);
}

function statementsOf(code: Code): readonly (Code | undefined)[] {
  if (code.is === 'if') return [code.then, code.else];
  if (code.is === 'binary') return code.op === '||' || code.op === '&&' ? [code.right] : [];
  return code.is === 'block' ? code.items : [];
}

const isNull = (value: Value | undefined): boolean => value?.is === 'constant' && value.value === null;

/** Code that uses a part of a null value throws, or is skipped, as with `token?.let { … }`. */
export function withUseOf(
  interpreter: Interpreter,
  value: Value | undefined,
  { line }: Code,
  state: State,
  scope: Scope,
): State {
  return state.failed && isNull(value) ? mayStop(interpreter, USE_OF_NULL, line, state, scope) : state;
}

/** Marks an outcome of code with `throwsIf`. */
export function asserted(
  interpreter: Interpreter,
  { throwsIf, line }: Code,
  outcome: Outcome,
  scope: Scope,
): Outcome {
  const { how, value, state } = outcome;
  const fails = how === 'on' && (throwsIf === 'null' ? isNull(value) : truth(value) === false);
  if (!fails) return outcome;
  const next = state.failed
    ? stopped(interpreter, line, state, scope)
    : mayStop(interpreter, { name: 'assert', args: [{ value }] }, line, state, scope);
  return { ...outcome, state: next };
}

/** Evaluates a `languageCall`, and marks it if it stops the caller or may do so. */
export function markedLanguageCall(
  interpreter: Interpreter,
  call: Call,
  of: Value | undefined,
  args: readonly Arg[],
  state: State,
  scope: Scope,
): Outcome[] {
  const { name, line } = call;
  const run = (from: State): Outcome[] => languageCall({ interpreter, call, of, args, state: from, scope });
  if (state.failed && isStop(call, args, scope)) return run(stopped(interpreter, line, state, scope));
  if (!call.makes && (isLogger(of) ? THROWS : MAY_EXIT).test(name))
    return run(mayStop(interpreter, { name, call, args }, line, state, scope));
  if (!state.failed || isLogger(of)) return run(state);
  const marked = (from: State): State => mayStop(interpreter, USE_OF_NULL, line, from, scope);
  if (isNull(of)) return run(marked(state));
  // A conversion or a constructor may reject null. A call that counts as work is compared with a holder's instead.
  const getsNull = args.some(({ value }) => isNull(value));
  return run(state).map((one) =>
    getsNull && one.state.steps === state.steps ? { ...one, state: marked(one.state) } : one,
  );
}

function isStop(call: Call, [first]: readonly Arg[], { unit }: Scope): boolean {
  const callee = [...namesIn(call.of), call.name].join('.');
  return (
    EXIT.test(callee) ||
    (unit.language === 'go' && GO_EXIT.test(callee)) ||
    (unit.language === 'kotlin' && callee === 'error') ||
    (ASSERTION.test(callee) && first !== undefined && truth(first.value) === false)
  );
}
