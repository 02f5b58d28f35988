/**
 * What a call does. It may run a function of these files (`invoke.ts`), send a command (`send.ts`), use a lock that a library has made
 * (`library-lock.ts`), or be known from the language (`language-call.ts`). Anything else counts as work (`work.ts`).
 */
import type { Code } from '../syntax/code.ts';
import { resolveCallee } from './callee.ts';
import { commandOf } from './command.ts';
import { groupOf, isEnd } from './group.ts';
import type { Interpreter } from './interpreter.ts';
import { invoke, invokeValue } from './invoke.ts';
import { languageCall } from './language-call.ts';
import { lockMade } from './library.ts';
import { useLibraryLock } from './library-lock.ts';
import type { Outcome } from './outcome.ts';
import type { Scope, State } from './scope.ts';
import { scriptArguments, scriptOf } from './script.ts';
import { type Arg, FALSE, identity, NULL, TRUE, type Value } from './value.ts';

type Call = Code & { readonly is: 'call' };

const RUNS =
  /^(eval\w*|run|runro|do|call|execute\w*|scriptevaluate\w*|\(\)|invoke|exec|evaluate\w*|command)$/i;

export function call(interpreter: Interpreter, call: Call, state: State, scope: Scope): Outcome[] {
  if (/^(catch|catchError|onErrorReturn|onErrorResume|getOrElse|getOrDefault)$/.test(call.name) && call.of)
    return runCatches(interpreter, call, state, scope);
  if (call.name === 'runCatching' || (call.name === 'finally' && call.of))
    return runWrapped(interpreter, call, state, scope);
  const of = call.of ? [call.of] : [];
  return interpreter.all([...of, ...call.args.map(({ value }) => value)], state, scope, (values, next) => {
    const receiver = call.of ? values[0] : undefined;
    const args = call.args.map(
      ({ name }, i): Arg => ({ ...(name && { name }), value: values[i + of.length] ?? NULL }),
    );
    return callWith(interpreter, call, receiver, args, next, scope);
  });
}

function callWith(
  interpreter: Interpreter,
  call: Call,
  of: Value | undefined,
  args: readonly Arg[],
  state: State,
  scope: Scope,
): Outcome[] {
  const { name, line } = call;
  const on = (value: Value, next = state): Outcome[] => [{ how: 'on', value, state: next }];
  const { language } = scope.unit;

  const held =
    call.of === undefined
      ? interpreter.names.variable(name, state, scope)
      : /^(\(\)|call|apply|invoke|Invoke|run)$/.test(name)
        ? of
        : undefined;
  const callee =
    call.of?.is === 'self'
      ? interpreter.names.field(name, state, scope)
      : call.of === undefined
        ? (held ?? interpreter.names.constantNamed(name, scope))
        : undefined;
  if (callee?.is === 'function' && call.of?.is === 'self')
    return invokeValue(interpreter, callee, args, state, scope, line);
  const called = callee && scriptOf(callee);
  if (called !== undefined)
    return interpreter.sender.script(called, scriptArguments(args, called), state, scope, line);
  if (held?.is === 'function') return invokeValue(interpreter, held, args, state, scope, line);
  const own = resolveCallee(interpreter.symbols, call, of, scope);
  const isEmpty =
    own?.fn.body.is === 'nothing' || (own?.fn.body.is === 'block' && own.fn.body.items.length === 0);
  if (own !== undefined && !isEmpty && interpreter.symbols.shouldInline(own.fn))
    return invoke(interpreter, own.fn, args, state, scope, line, own.self, own.scope);
  if (/^(opsFor\w+|bound\w*Ops)$/.test(name)) return on({ is: 'made', name, args, line });
  if (call.makes) {
    const made = interpreter.symbols.class(name, scope.unit);
    if (made !== undefined) return on({ is: 'instance', class: made, args, scope });
  }

  const lock = lockMade(name, of, args, language);
  if (lock !== undefined) {
    const about = [
      { name: 'library', value: { is: 'constant', value: lock.library } as Value },
      { name: 'key', value: lock.key },
      { name: 'expires', value: lock.expires ? TRUE : FALSE },
    ];
    // Laravel: Cache::lock("name", 10, …)->get(fn)
    return on({ is: 'made', name: 'a lock', args: about, line });
  }
  if (of?.is === 'made' && of.name === 'a lock')
    return useLibraryLock(interpreter, call, of, args, state, scope);

  const group = groupOf(name, of, args, language);
  if (group !== undefined)
    return interpreter.sender.group(group, args, state, scope, (fn, given, next) =>
      invokeValue(interpreter, fn, given, next, scope, line),
    );
  if (isEnd(name, of, state)) return interpreter.sender.ends(state, scope);

  // A transaction that runs only while the value is still one's own.
  if (name === 'StringEqual' && args[0] !== undefined) {
    const key = identity(args[0].value);
    return on(
      NULL,
      interpreter.note(interpreter.note(state, scope, line, 'watch', key), scope, line, 'compare', key, {
        same: true,
      }),
    );
  }

  const taught = interpreter.symbols.taught.get(name);
  const script = taught
    ? scriptOf(interpreter.names.constant(taught.code, taught.unit))
    : [of, ...args.map(({ value }) => value)]
        .map((one) => one && scriptOf(one))
        .find((one) => one !== undefined);
  if (script !== undefined) {
    // Made or loaded now, and run later.
    if (!taught && !RUNS.test(name)) return on({ is: 'made', name, args, line });
    const rest = args.filter(({ value }) => scriptOf(value) === undefined);
    return interpreter.sender.script(script, scriptArguments(rest, script), state, scope, line);
  }

  if (
    /^(nx|xx|ex|px|exat|pxat|ifabsent|ifpresent|expiry)$/i.test(name) &&
    args.every(({ value }) => value.is !== 'function')
  ) {
    const before = of?.is === 'made' ? of.args : [];
    return on({
      is: 'made',
      name: 'options',
      line,
      args: [...before, { name: name.toLowerCase(), value: args[0]?.value ?? TRUE }],
    });
  }

  const command = commandOf(name, of, args, language);
  if (command !== undefined) {
    const callback = args.at(-1)?.value;
    const sent = interpreter.sender.send(command, of, state, scope, line);
    if (callback?.is !== 'function') return sent;
    // client.set(key, value, (error, reply) => …)
    return sent.flatMap((one) => {
      const given: Arg[] =
        one.how === 'throw'
          ? [{ value: one.value }, { value: NULL }]
          : [{ value: NULL }, { value: one.value }];
      return invokeValue(interpreter, callback, given, one.state, scope, line);
    });
  }
  return languageCall(interpreter, call, of, args, state, scope);
}

/** `.catch(() => …)`: what it was called on may have thrown. */
function runCatches(interpreter: Interpreter, call: Call, state: State, scope: Scope): Outcome[] {
  const body: Code = call.of as Code;
  const [handler] = call.args;
  const handles: Code = handler
    ? { is: 'call', of: handler.value, name: '()', args: [], line: handler.value.line }
    : { is: 'nothing', line: call.line };
  const value =
    handler?.value.is === 'function' || handler?.value.is === 'name' ? handles : (handler?.value ?? handles);
  return interpreter.run(
    {
      is: 'try',
      body,
      catches: [{ types: [], body: value, line: value.line || call.line }],
      line: call.line,
    },
    state,
    scope,
  );
}

function runWrapped(interpreter: Interpreter, call: Call, state: State, scope: Scope): Outcome[] {
  const [given] = call.args;
  const runs: Code = given
    ? { is: 'call', of: given.value, name: '()', args: [], line: call.line }
    : { is: 'nothing', line: call.line };
  if (call.name === 'runCatching') return interpreter.run(runs, state, scope);
  return interpreter.run(
    { is: 'try', body: call.of as Code, catches: [], finally: runs, line: call.line },
    state,
    scope,
  );
}
