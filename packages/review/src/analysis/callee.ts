/** Which function of these files a call means. */
import type { Class, Code, Fn } from '../syntax/code.ts';
import type { Scope } from './scope.ts';
import type { SymbolTable } from './symbols.ts';
import type { Value } from './value.ts';

/** Of these files, if it is one: by the class of the receiver, or since only one has the name. */
export function resolveCallee(
  symbols: SymbolTable,
  call: Code & { readonly is: 'call' },
  of: Value | undefined,
  scope: Scope,
): { fn: Fn; self?: Value; scope?: Scope } | undefined {
  const { name } = call;
  if (call.of === undefined) {
    const method = methodOf(symbols, scope.class, name, scope);
    const fn = method ?? symbols.function(name, scope.unit);
    return fn && (fn.owner === undefined || fn === method)
      ? { fn, ...(scope.self && method && { self: scope.self }) }
      : undefined;
  }
  if (call.of.is === 'self') {
    const method = methodOf(symbols, scope.class, name, scope);
    return method && { fn: method, ...(scope.self && { self: scope.self }) };
  }
  if (of?.is === 'instance') {
    const method = methodOf(symbols, of.class, name, scope);
    return method && { fn: method, self: of };
  }
  const type = typeOf(symbols, call.of, scope);
  const method = type && methodOf(symbols, type, name, scope);
  if (method !== undefined) return { fn: method };
  return undefined;
}

export function methodOf(
  symbols: SymbolTable,
  owner: Class | undefined,
  name: string,
  scope: Scope,
): Fn | undefined {
  if (owner === undefined) return undefined;
  const own = owner.methods.get(name);
  if (own !== undefined) return own;
  for (const parent of owner.parents) {
    const found = symbols.class(parent, scope.unit)?.methods.get(name);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** By its declaration, else by its name: `lockService` is a `LockService`. */
function typeOf(symbols: SymbolTable, code: Code, scope: Scope): Class | undefined {
  const name = code.is === 'name' || code.is === 'member' ? code.name : undefined;
  if (name === undefined) return undefined;
  let declared: string | undefined;
  for (let one: Scope | undefined = scope; one !== undefined && declared === undefined; one = one.outer)
    declared = one.fn.parameters.find((parameter) => parameter.name === name)?.type;
  declared ??=
    scope.class?.types.get(name) ??
    scope.class?.parameters.find((parameter) => parameter.name === name)?.type;
  const words = [...(declared?.match(/\w+/g) ?? []), ...(/^[A-Z]/.test(name) ? [name] : [])];
  for (const word of words) {
    const found = symbols.class(word, scope.unit);
    if (found !== undefined) return found;
  }
  if (declared !== undefined) return undefined;
  const spoken = name.replace(/[^A-Za-z]/g, '');
  return symbols.class(spoken.charAt(0).toUpperCase() + spoken.slice(1), scope.unit);
}
