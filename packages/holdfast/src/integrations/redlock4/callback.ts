/** Version 4 returns promises, and also calls a callback if there is one. */
export type Callback<T = void> = (error: Error | null | undefined, value?: T) => unknown;

/** Calls the callback outside of the promise, so that an error in it becomes an uncaught exception. */
export function withCallback<T>(work: Promise<T>, callback: Callback<T> | undefined): Promise<T> {
  if (callback !== undefined)
    work.then(
      (value) => process.nextTick(callback, null, value),
      (error: unknown) => process.nextTick(callback, error),
    );
  return work;
}
