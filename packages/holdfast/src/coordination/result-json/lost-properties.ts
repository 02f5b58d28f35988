/**
 * The properties that JSON leaves out of an object or array: getters, and values that are inherited, not
 * enumerable, or beside an array's items. In a copy they would silently be `undefined`, so their names travel,
 * and reading one throws. Their values stay behind: a getter may run a query, and a hidden field be secret.
 */
import { ResultError, type Subject } from '../../errors.ts';

/** `await` and `JSON.stringify` look for these on every object. */
const PROBED = new Set(['then', 'toJSON']);

/** Those of `owner`'s own properties `names` that a reader would miss. Methods fail by themselves. */
export function withData(owner: object, names: readonly string[]): string[] {
  return names.filter((name) => {
    const { get, value } = Object.getOwnPropertyDescriptor(owner, name) ?? {};
    const hasData = get !== undefined || (value !== undefined && typeof value !== 'function');
    return hasData && !PROBED.has(name) && !(name in Object.prototype);
  });
}

/** What the instances of a class inherit. No getter is called. */
export interface Inherited {
  readonly lost: readonly string[];
  readonly hasGetter: boolean;
}

export function inheritedFrom(prototype: object | null): Inherited {
  if (prototype === null) return { lost: [], hasGetter: false };
  const above = inheritedFrom(Object.getPrototypeOf(prototype));
  const names = Object.getOwnPropertyNames(prototype).filter((name) => name !== '__proto__');
  return {
    lost: [...withData(prototype, names), ...above.lost.filter((name) => !names.includes(name))],
    hasGetter: above.hasGetter || names.some((name) => Object.getOwnPropertyDescriptor(prototype, name)?.get),
  };
}

/**
 * Returns a function that adds the lost properties to a copy. They are its own and not enumerable, so the copy
 * is still a plain object to whatever logs, spreads, compares or serialises it.
 */
export function refuseToRead(lost: readonly string[], { kind, name }: Subject): (copy: object) => object {
  const traps = lost.map((key) => [key, trap({ kind, name }, key)] as const);
  return (copy) => {
    for (const [key, descriptor] of traps) Object.defineProperty(copy, key, descriptor);
    return copy;
  };
}

function trap(subject: Subject, key: string): PropertyDescriptor {
  return {
    configurable: true,
    get(this: object) {
      // The program may have given the copy its class back. An heir of the copy would only get here again.
      const prototype = Object.hasOwn(this, key) ? Object.getPrototypeOf(this) : null;
      if (prototype !== null && key in prototype) return Reflect.get(prototype, key, this);
      throw new ResultError(
        subject,
        `${JSON.stringify(key)} did not travel with the singleFlight result, since it is a getter or another property that JSON leaves out; return its value in a plain field`,
      );
    },
    set(this: object, value: unknown) {
      if (Object.hasOwn(this, key) && Reflect.deleteProperty(this, key)) Reflect.set(this, key, value);
      else Object.defineProperty(this, key, { value, enumerable: true, writable: true, configurable: true });
    },
  };
}
