/** Scoped blocks: the body of `with`, `using` or `try (…)`, and the block that `yield` runs. */
import type { Code, Fn } from '../../syntax/code.ts';
import { methodOf, resolveCallee } from '../symbols/callee.ts';
import type { Outcome } from '../values/outcome.ts';
import type { Scope, State } from '../values/scope.ts';
import { truth, unknown } from '../values/value.ts';
import type { Interpreter } from './interpreter.ts';
import { invoke, invokeValue } from './invoke.ts';
import { useLibraryLock } from './library-lock.ts';

const EXITS = [
  '__exit__',
  '__aexit__',
  '[Symbol.asyncDispose]',
  '[Symbol.dispose]',
  'close',
  'Dispose',
  'DisposeAsync',
];

/** A resource that only runs a function at the end: `defer(() => …)`, or a lambda as an `AutoCloseable`. */
function cleanupOf(resource: Code): Code | undefined {
  const [only, other] = resource.is === 'call' ? resource.args.map(({ value }) => value) : [resource];
  const isCleanup =
    resource.is !== 'call' || !/acquire|lock|retry|run/i.test(resource.name.replace(/unlock/i, ''));
  return isCleanup && only?.is === 'function' && other === undefined ? only : undefined;
}

/** `with lock(…):`, `using (…)`, `try (…)` */
export function using(
  interpreter: Interpreter,
  code: Code & { readonly is: 'using' },
  state: State,
  scope: Scope,
): Outcome[] {
  const [resource, ...rest] = code.resources;
  const body: Code = rest.length > 0 ? { ...code, resources: rest } : code.body;
  if (resource === undefined) return interpreter.run(body, state, scope);
  const { line } = code;
  // In a generator, the body runs at the `yield`.
  if (resource.value.is === 'call') {
    const fn = resolveCallee(interpreter.symbols, resource.value, undefined, scope)?.fn;
    if (fn?.decorators.some((one) => /contextmanager/.test(one))) {
      const name = resource.name?.is === 'name' ? [{ name: resource.name.name }] : [];
      const inside: Fn = { name: '', parameters: name, body, line, unit: scope.unit, decorators: [] };
      // Passed under a name that cannot clash with a parameter.
      const block = { name: 'with', value: { is: 'function', fn: inside, line } as Code };
      const call: Code = { ...resource.value, args: [...resource.value.args, block] };
      return interpreter.run(call, state, scope);
    }
  }
  const finallyCalling = (cleanup: Code): Code => ({
    is: 'try',
    body,
    catches: [],
    finally: { is: 'call', of: cleanup, name: '()', args: [], line },
    line,
  });
  const cleanup = cleanupOf(resource.value);
  if (cleanup !== undefined) return interpreter.run(finallyCalling(cleanup), state, scope);
  return interpreter.after(resource.value, state, scope, (value, next) => {
    const named = resource.name ? interpreter.names.assign(resource.name, value, next, scope, true) : next;
    if (value.is === 'made' && value.name === 'a lock')
      return useLibraryLock(
        interpreter,
        { is: 'call', name: 'acquire', args: [], line: value.line },
        value,
        [],
        named,
        scope,
      ).flatMap((one) =>
        one.how !== 'on' || !truth(one.value)
          ? one.how === 'on'
            ? [{ ...one, how: 'throw' } as Outcome]
            : [one]
          : interpreter
              .run(body, one.state, scope)
              .flatMap((end) =>
                useLibraryLock(
                  interpreter,
                  { is: 'call', name: 'release', args: [], line },
                  value,
                  [],
                  end.state,
                  scope,
                ).map((last) => ({ ...end, state: last.state })),
              ),
      );
    const dispose = value.is === 'object' && value.entries.find(([name]) => /Symbol\.\w*dispose/i.test(name));
    if (dispose) {
      const slot: Code = { is: 'name', name: `dispose ${line}`, line };
      const bound = interpreter.names.assign(slot, dispose[1], named, scope, true);
      return interpreter.run(finallyCalling(slot), bound, scope);
    }
    if (value.is === 'instance') {
      const enter =
        methodOf(interpreter.symbols, value.class, '__enter__', scope) ??
        methodOf(interpreter.symbols, value.class, '__aenter__', scope);
      const exit = EXITS.map((name) => methodOf(interpreter.symbols, value.class, name, scope)).find(
        (fn) => fn,
      );
      const entered = enter
        ? invoke(interpreter, enter, [], named, scope, line, value)
        : [{ how: 'on', value, state: named } as Outcome];
      return entered.flatMap((one) => {
        if (one.how !== 'on') return [one];
        const bound = resource.name
          ? interpreter.names.assign(resource.name, one.value, one.state, scope, true)
          : one.state;
        return interpreter.run(body, bound, scope).flatMap((end) =>
          exit
            ? invoke(interpreter, exit, [], end.state, scope, line, value).map((last) => ({
                ...end,
                state: last.state,
              }))
            : [end],
        );
      });
    }
    return interpreter.run(body, named, scope);
  });
}

export function yields(
  interpreter: Interpreter,
  code: Code & { readonly is: 'yield' },
  state: State,
  scope: Scope,
): Outcome[] {
  let from: Scope | undefined = scope;
  while (from !== undefined && from.block === undefined) from = from.outer;
  const given = code.value ? [code.value] : [];
  return interpreter.all(given, state, scope, (values, next) => {
    const noted = interpreter.note(next, scope, code.line, 'work', '', {
      name: `yield ${values.map(truth).join()}`,
    });
    interpreter.tries.mayThrow(noted);
    if (from?.block === undefined) return [{ how: 'on', value: unknown('yield'), state: noted }];
    return invokeValue(
      interpreter,
      from.block,
      values.map((value) => ({ value })),
      noted,
      scope,
      code.line,
    );
  });
}
