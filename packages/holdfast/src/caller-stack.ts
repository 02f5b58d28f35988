/**
 * Most errors are created in a timer or a socket's callback, whose stack says nothing about the user's code.
 * Where a public call rejects, V8's async stack trace leads to the functions that await it, so the stack is
 * captured again there. A call that succeeds pays nothing.
 */
import { AcquireTimeoutError, HoldfastError, LeaseLostError, QueueFullError, ResultError } from './errors.ts';
import { isArgumentError } from './util/argument-errors.ts';

/** The most frames between `use` and the capture in its acquire. They must not displace the caller's. */
const OWN_FRAMES = 3;

const captured = new WeakSet<Error>();

/**
 * Returns the error to throw. Do not pass it an error of the user's function.
 * @param signal the caller's, whose reason stays as it is
 */
export function withCallerStack(error: unknown, signal?: AbortSignal): unknown {
  if (!(error instanceof HoldfastError || isArgumentError(error)) || error === signal?.reason) return error;
  const own = captured.has(error) ? forAnotherCall(error) : error;
  if (own === undefined) return error;
  const frames = Error.stackTraceLimit && Error.stackTraceLimit + OWN_FRAMES;
  withStackLimit(frames, () => Error.captureStackTrace(own, withCallerStack));
  captured.add(own);
  return own;
}

/**
 * For a call that directly awaits an acquire, whose stack then leads to the same caller. Under overload,
 * nearly every call ends in one of these errors, and a capture is the most expensive part of it.
 */
export function isBusyWithCallerStack(error: unknown): boolean {
  return (error instanceof AcquireTimeoutError || error instanceof QueueFullError) && captured.has(error);
}

/** Creates an error that `withCallerStack` will get, without the cost of a stack that it would replace. */
export function withoutStack<T>(create: () => T): T {
  return withStackLimit(0, create);
}

function withStackLimit<T>(frames: number, run: () => T): T {
  const { stackTraceLimit } = Error;
  // An assignment would throw with `--frozen-intrinsics`.
  Reflect.set(Error, 'stackTraceLimit', frames);
  try {
    return run();
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}

/** For `promise.catch()`. */
export function throwWithCallerStack(error: unknown): never {
  throw withCallerStack(error);
}

/** One failure can reject several calls, which then get copies. `undefined` if the first stack has to stay. */
function forAnotherCall(error: Error): Error | undefined {
  // Users compare it with `lease.lost` and `signal.reason`.
  if (error instanceof LeaseLostError) return undefined;
  // A copy would lack their private state.
  if (error instanceof AcquireTimeoutError || error instanceof ResultError) return error;
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error));
  return Object.defineProperties(copy, Object.getOwnPropertyDescriptors(error));
}
