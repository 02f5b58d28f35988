/** Applies the project's decorators, so that a lock in one is judged with the expiry that each use gives it. */
import { basename, parse } from 'node:path';
import { groupBy } from '../../multimap.ts';
import type { Argument, Code, Fn, Unit } from '../../syntax/code.ts';
import { call, callOf } from '../../syntax/common.ts';
import { definesFunction, walk } from '../../syntax/walk.ts';
import { DURATION } from '../../vocabulary.ts';
import type { Interpreter, Path } from './interpreter.ts';

const decoratorsOf = (functions: readonly Fn[]): Code[] =>
  functions.flatMap(({ decoratedBy = [] }) => decoratedBy);

/** The decorators to apply: those of which every use is traced, since any other use may give another expiry. */
export function tracedDecorators(units: readonly Unit[], interpreter: Interpreter): Map<Code, Fn> {
  const uses = units.flatMap((unit) =>
    decoratorsOf(unit.functions).flatMap((decorator): [Code, Fn][] => {
      const fn = definitionOf(decorator, unit, interpreter);
      return fn ? [[decorator, fn]] : [];
    }),
  );
  const untraced = uses.length > 0 ? usedOtherwise(units, interpreter) : undefined;
  return new Map(uses.filter(([decorator]) => !untraced?.has(nameOf(decorator))));
}

/** The paths through the wrappers that the unit's decorators return. */
export function decoratedPaths(unit: Unit, traced: ReadonlyMap<Code, Fn>, interpreter: Interpreter): Path[] {
  return decoratorsOf(unit.functions).flatMap((decorator) => {
    const definition = traced.get(decorator);
    if (definition === undefined) return [];
    const body = applicationOf(withSpreadDurations(decorator, unit, interpreter), definition);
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

/** The code that makes the wrapper, which then runs as an escaping closure. */
function applicationOf(decorator: Code, { owner }: Fn): Code {
  const { line } = decorator;
  const task = [{ value: { is: 'name', name: 'task', line } as Code }];
  if (owner !== undefined) return call(decorator, '__call__', task, line);
  return decorator.is === 'call' ? decorator : callOf(decorator, task, line);
}

const nameOf = (code: Code): string => ('name' in code ? code.name : '');

/** The function or `__call__` method that the decorator refers to, if it may take a lock. */
function definitionOf(decorator: Code, unit: Unit, { symbols, callGraph }: Interpreter): Fn | undefined {
  const name = nameOf(decorator);
  const method = decorator.is === 'call' ? symbols.class(name, unit)?.methods.get('__call__') : undefined;
  const fn = method ?? symbols.function(name, unit);
  if (fn === undefined || !definesFunction(fn.body) || !callGraph.isEntryPoint(fn)) return undefined;
  const receiver = 'of' in decorator ? decorator.of : undefined;
  const module = receiver ? nameOf(receiver) : unit.modules.get(name);
  if (module === undefined) return fn;
  // A package may export what one of its files defines.
  const { dir, name: file } = parse(fn.unit.path);
  const last = module.split(/[./]/).at(-1);
  return last === file || last === basename(dir) ? fn : undefined;
}

/** The names that are called, passed on or renamed, or that decorate something in a way that is not traced. */
function usedOtherwise(units: readonly Unit[], interpreter: Interpreter): Set<string> {
  const names = new Set<string>();
  const visit = (code: Code): void => {
    if (code.is === 'call')
      for (const one of [code, ...code.args.map(({ value }) => value)]) names.add(nameOf(one));
  };
  for (const unit of units) {
    for (const body of [unit.top, ...unit.functions.map((fn) => fn.body)]) walk(body, visit);
    for (const name of unit.renamed) names.add(name);
    for (const one of decoratorsOf(unit.nested)) names.add(nameOf(one));
    for (const one of decoratorsOf(unit.functions))
      if (definitionOf(one, unit, interpreter) === undefined) names.add(nameOf(one));
  }
  return names;
}
