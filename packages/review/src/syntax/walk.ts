import type { Call, Code, Fn, Language } from './code.ts';

/** Pre-order traversal, including nested functions. */
export function walk(code: Code, visit: (code: Code) => void): void {
  visit(code);
  for (const part of parts(code)) walk(part, visit);
}

/** Ruby calls a method without arguments by its name alone, so any name but a local variable's may be a call. */
export function bareCalls({ unit, parameters, body }: Fn): Extract<Code, { is: 'name' }>[] {
  if (unit.language !== 'ruby') return [];
  const locals = new Set(parameters.map(({ name }) => name));
  const calls: Extract<Code, { is: 'name' }>[] = [];
  walk(body, (code) => {
    if (code.is === 'assign' && code.target.is === 'name') locals.add(code.target.name);
    if (code.is === 'function') for (const { name } of code.fn.parameters) locals.add(name);
    if (code.is === 'name' && !locals.has(code.name)) calls.push(code);
  });
  return calls;
}

/** Whether it defines a function, as a decorator does. */
export function definesFunction(code: Code): boolean {
  return code.is === 'function' || parts(code).some(definesFunction);
}

const NONE: readonly Code[] = [];

const present = (...all: readonly (Code | undefined)[]): Code[] => all.filter((part) => part !== undefined);

/** Every pass calls this for every node, so the common kinds build one array or none. */
export function parts(code: Code): readonly Code[] {
  switch (code.is) {
    case 'member':
      return [code.of];
    case 'index':
      return [code.of, code.index];
    case 'text':
      return code.parts;
    case 'call': {
      const all = code.of ? [code.of] : [];
      for (const { value } of code.args) all.push(value);
      return all;
    }
    case 'binary':
      return [code.left, code.right];
    case 'not':
    case 'return':
    case 'throw':
    case 'yield':
      return code.value ? [code.value] : NONE;
    case 'assign':
      return [code.target, code.value];
    case 'object': {
      const all: Code[] = [];
      for (const [key, value] of code.entries) all.push(key, value);
      return all;
    }
    case 'list':
    case 'block':
      return code.items;
    case 'function':
      return [code.fn.body];
    case 'if':
      return code.else ? [code.test, code.then, code.else] : [code.test, code.then];
    case 'loop':
      return present(code.test, code.body, code.after);
    case 'try':
      return present(code.body, ...code.catches.map(({ body }) => body), code.otherwise, code.finally);
    case 'using':
      return present(...code.resources.flatMap(({ name, value }) => [name, value]), code.body);
    case 'defer':
    case 'spawn':
      return [code.call];
    default:
      return NONE;
  }
}

/** The identifiers and short strings in an expression, without those in the functions that it contains. */
export function namesIn(code: Code | undefined): string[] {
  const names: string[] = [];
  if (code !== undefined) addNames(code, names);
  return names;
}

function addNames(code: Code, names: string[]): void {
  if (code.is === 'function') return;
  if (code.is === 'constant' && typeof code.value === 'string' && code.value.length < 80)
    names.push(code.value);
  for (const part of parts(code)) addNames(part, names);
  if (code.is === 'call') for (const { name } of code.args) if (name !== undefined) names.push(name);
  if ('name' in code) names.push(code.name);
}

/** The first value that the code assigns to each variable. A list includes what may be appended later. */
export function localsIn(body: Code): Map<string, Code> {
  const locals = new Map<string, Code>();
  walk(body, (code) => {
    if (code.is === 'assign' && code.target.is === 'name' && !locals.has(code.target.name))
      locals.set(code.target.name, code.value);
    if (code.is !== 'call' || code.of?.is !== 'name' || !/^(push|append|extend|add)$/i.test(code.name))
      return;
    const list = locals.get(code.of.name);
    if (list?.is === 'list')
      locals.set(code.of.name, { ...list, items: [...list.items, ...code.args.map(({ value }) => value)] });
  });
  return locals;
}

/** The identifiers in the argument that would be the key if the call were a command. */
export function keyNameOf({ args, spells }: Call, language: Language): string {
  if (spells !== undefined) return namesIn(spells.operands[0]).join(' ');
  const first = namesIn(args[0]?.value).join(' ');
  const skipped =
    (language === 'go' && /ctx|context/i.test(first)) || /^(set|setnx|del|incr|zadd)$/i.test(first);
  return skipped ? namesIn(args[1]?.value).join(' ') : first;
}
