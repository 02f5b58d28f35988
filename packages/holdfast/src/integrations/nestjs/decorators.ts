/** Decorators for methods of providers and controllers. A decorated method always returns a promise. */
import { Inject } from '@nestjs/common';
import { AcquireTimeoutError, argumentError } from '../../errors.ts';
import { Holdfast } from '../../holdfast.ts';
import type { AcquireOptions, LockOptions, SemaphoreOptions } from '../../options.ts';
import { type NameOf, nameFrom } from './names.ts';

export type LockedOptions = LockOptions & Pick<AcquireOptions, 'signal'>;
export type LimitedOptions = SemaphoreOptions & { readonly permits?: number | undefined };
export interface TickOptions extends LockOptions {
  /**
   * How long other instances are kept from running the same tick, in ms. Longer than the clocks of the machines differ, and shorter than
   * the interval of the schedule.
   */
  readonly minHoldMs: number;
}

type Method = (this: object, ...args: unknown[]) => unknown;
type Run = (holdfast: Holdfast, name: string, call: () => unknown) => Promise<unknown>;

/** The property into which Nest injects the application's `Holdfast`, in each object of a class with decorated methods. */
const HOLDFAST = Symbol('holdfast');

/**
 * Waits for the lock, runs the method, and releases the lock. Rejects, and costs round trips, as `Lock.use` does.
 * `@Locked('invoice:{0.id}')`: one call at a time for each invoice, over all instances of the application.
 */
export function Locked(name: NameOf, options: LockedOptions = {}): MethodDecorator {
  const { signal, ...rules } = options;
  return under('Locked', name, (holdfast, lock, call) =>
    holdfast.lock(lock, rules).use(call, signal === undefined ? {} : { signal }),
  );
}

/**
 * Waits for permits of a semaphore, runs the method, and releases them. Rejects, and costs round trips, as `Semaphore.use` does.
 * `@Limited('payments', { limit: 5 })`: at most five calls at a time, over all instances of the application. With `minHoldMs: 1_000`, at
 * most five begin in any second.
 */
export function Limited(name: NameOf, options: LimitedOptions = {}): MethodDecorator {
  const { permits = 1, ...rules } = options;
  return under('Limited', name, (holdfast, semaphore, call) =>
    holdfast.semaphore(semaphore, rules).use(call, permits),
  );
}

/**
 * For methods that `@nestjs/schedule` calls on every instance of the application: one instance runs the method, and the others resolve with
 * `undefined`. It may be placed above or below `@Cron`. While a run lasts longer than the interval, the next ones do not start. One round trip
 * for each instance and tick.
 */
export function OncePerTick(name: NameOf, options: TickOptions): MethodDecorator {
  if (!(options?.minHoldMs > 0))
    throw argumentError(
      'OncePerTick: expected { minHoldMs }, longer than the clocks of the machines differ and shorter than the interval of the schedule',
    );
  return under('OncePerTick', name, async (holdfast, lock, call) => {
    let runs = false;
    const tick = () => {
      runs = true;
      return call();
    };
    return await holdfast
      .lock(lock, options)
      .use(tick, { waitMs: 0 })
      .catch((error: unknown) => {
        // Another instance runs this tick, or has run it. If the method itself has thrown this error, it is passed on.
        if (!runs && error instanceof AcquireTimeoutError) return undefined;
        throw error;
      });
  });
}

function under(decorator: string, name: NameOf, run: Run): MethodDecorator {
  return (target, key, descriptor: PropertyDescriptor) => {
    const method = descriptor?.value as Method | undefined;
    const where = `@${decorator} on ${target.constructor.name}.${String(key)}`;
    if (typeof method !== 'function') throw argumentError(`${where}: expected a method`);
    const nameOf = nameFrom(name, where, parametersOf(target, key, method));
    Inject(Holdfast)(target, HOLDFAST);
    const wrapped: Method = async function (...args) {
      const holdfast = (this as { [HOLDFAST]?: Holdfast })[HOLDFAST];
      if (holdfast === undefined)
        throw argumentError(`${where}: this object was not made by Nest, so it has no Holdfast`);
      return await run(holdfast, nameOf(args), () => method.apply(this, args));
    };
    keepIdentity(method, wrapped);
    descriptor.value = wrapped;
  };
}

/** Copies the method's name, and what other decorators have stored at the method, such as its schedule or its route. */
function keepIdentity(method: Method, wrapped: Method): void {
  for (const key of Reflect.getOwnMetadataKeys(method))
    Reflect.defineMetadata(key, Reflect.getOwnMetadata(key, method), wrapped);
  Object.defineProperty(wrapped, 'name', { value: method.name });
}

/**
 * How many parameters a method has; `Infinity` if unknown. TypeScript's metadata count all of them, while `length` counts only those before
 * the first default value.
 */
function parametersOf(target: object, key: string | symbol, method: (...args: never[]) => unknown): number {
  const types: unknown = Reflect.getMetadata('design:paramtypes', target, key);
  if (Array.isArray(types)) return types.length;
  const [, plain] = /^[^(]*\(([^()=]*)\)/.exec(method.toString()) ?? [];
  return plain === undefined || plain.includes('...') ? Number.POSITIVE_INFINITY : method.length;
}
