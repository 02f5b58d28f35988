/** Exits and failed assertions, after which a caller that got a Redis error does no more work. */
import type { Call } from '../syntax/code.ts';
import { namesIn } from '../syntax/walk.ts';
import type { Interpreter } from './interpreter.ts';
import { events, type Scope, type State } from './scope.ts';
import { type Arg, truth } from './value.ts';

/** These match the receiver and the name, joined by dots. */
const EXIT = /^((sys|os|process|System|Environment|Deno|Kernel)\.)?(_?[eE]xit(Process)?|die)$/;
const GO_EXIT = /(^|\.)(panic|(Fatal|Panic)(f|ln)?)$/;
const ASSERTION = /^(assert(\.ok)?|invariant)$|(^|\.)(require|check)No[nt]Null$/;

/** The path itself goes on, since handlers and `finally` blocks may or may not run. */
export function withStop(
  interpreter: Interpreter,
  call: Call,
  [first]: readonly Arg[],
  state: State,
  scope: Scope,
): State {
  if (!state.failed) return state;
  const callee = [...namesIn(call.of), call.name].join('.');
  const stops =
    EXIT.test(callee) ||
    (scope.unit.language === 'go' && GO_EXIT.test(callee)) ||
    (ASSERTION.test(callee) && first !== undefined && truth(first.value) === false);
  return stops && events(state).some((event) => event.what === 'acquire' && event.got === 'error')
    ? interpreter.note(state, scope, call.line, 'stop', '')
    : state;
}
