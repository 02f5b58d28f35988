/** Applies the project's decorators, so that a lock in one is judged with the expiry that each use gives it. */
import { groupBy } from '../multimap.ts';
import type { Argument, Code, Fn, Unit } from '../syntax/code.ts';
import { call, callOf } from '../syntax/common.ts';
import { definesFunction } from '../syntax/walk.ts';
import { DURATION } from '../vocabulary.ts';
import type { Interpreter, Path } from './interpreter.ts';

/** The paths through the wrappers that the unit's decorators return. */
export function decoratedPaths(unit: Unit, interpreter: Interpreter): Path[] {
  const uses = unit.functions.flatMap(({ decoratedBy = [] }) => decoratedBy);
  return uses.flatMap((decorator) => {
    const body = applicationOf(withSpreadDurations(decorator, unit, interpreter), unit, interpreter);
    if (body === undefined) return [];
    const paths = interpreter.paths({
      name: '',
      parameters: [],
      body,
      line: body.line,
      unit,
      decorators: [],
    });
    // Each use is a calling context of its own, although all of them start in the same wrapper.
    return groupBy(paths, ({ entry }) => entry).flatMap((own) => {
      const entry: Fn = { ...own[0].entry };
      return own.map((path) => ({ ...path, entry }));
    });
  });
}

/** `@alone(*spec)` may supply any duration that it does not name, so no default applies. */
function withSpreadDurations(decorator: Code, unit: Unit, { symbols }: Interpreter): Code {
  if (decorator.is !== 'call' || !decorator.args.some(({ value }) => value.spread)) return decorator;
  const { name, args, line } = decorator;
  const supplied = symbols
    .functions(name, unit)
    .flatMap(({ parameters }) => parameters)
    .filter((one) => DURATION.test(one.name) && !args.some((arg) => arg.name === one.name))
    .map((one): Argument => ({ name: one.name, value: { is: 'name', name: `spread ${one.name}`, line } }));
  return { ...decorator, args: [...args, ...supplied] };
}

/** The code that makes the wrapper, if the decorator may take a lock. The wrapper then runs as an escaping closure. */
function applicationOf(decorator: Code, unit: Unit, { symbols, callGraph }: Interpreter): Code | undefined {
  const { line } = decorator;
  const name = 'name' in decorator ? decorator.name : '';
  const task = [{ value: { is: 'name', name: 'task', line } as Code }];
  const decorates = symbols.class(name, unit)?.methods.get('__call__');
  if (decorates !== undefined)
    return decorator.is === 'call' && callGraph.isEntryPoint(decorates)
      ? call(decorator, '__call__', task, line)
      : undefined;
  if (!symbols.functions(name, unit).some((fn) => definesFunction(fn.body) && callGraph.isEntryPoint(fn)))
    return undefined;
  return decorator.is === 'call' ? decorator : callOf(decorator, task, line);
}
