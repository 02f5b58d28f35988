/** Removes secrets from a client's error that has to keep its class and its other properties. */
import { withoutSecrets } from './messages.ts';

/**
 * Clients attach the arguments of the failed command to an error (ioredis: `command.args`, node-redis 3:
 * `args`), and nest errors in each other. Returns a copy without those arguments, and without secrets in any
 * text. If there is nothing to remove, it returns the value itself.
 */
export function redact<T>(value: T, results: Map<object, unknown> = new Map()): T {
  if (typeof value === 'string') return withoutSecrets(value) as T;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if (!results.has(value)) {
    // A cycle must not lead back to the original.
    results.set(value, '[Circular]');
    results.set(value, redactProperties(value, results));
  }
  return results.get(value) as T;
}

function redactProperties(object: object, results: Map<object, unknown>): object {
  const properties: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(object);
  // V8 defines `stack` as a getter, which would not work on a copy.
  if ('stack' in object) properties.stack = { value: object.stack, writable: true, configurable: true };
  let hasChanged = false;
  for (const key of Reflect.ownKeys(properties)) {
    const property = properties[key] as PropertyDescriptor;
    const value = key === 'args' ? [] : redact(property.value, results);
    if (Object.is(value, property.value)) continue;
    properties[key] = { value, enumerable: property.enumerable ?? false, writable: true, configurable: true };
    hasChanged = true;
  }
  if (!hasChanged) return object;
  const blank = Error.isError(object) ? new Error() : Array.isArray(object) ? [] : {};
  return Object.defineProperties(Object.setPrototypeOf(blank, Object.getPrototypeOf(object)), properties);
}
