/**
 * A resource was not locked, extended or unlocked. `cause` says why.
 * @example
 * import { LockError } from 'holdfast/redlock4';
 *
 * function report(error: unknown) {
 *   if (error instanceof LockError) console.error(error.message, error.cause);
 * }
 */
export class LockError extends Error {
  override readonly name = 'LockError';
  /** How many attempts polling would have made. `unlock` does not set it. */
  attempts: number;

  constructor(message?: string, attempts?: number, options?: { readonly cause?: unknown }) {
    super(message || 'Failed to lock the resource.', options);
    this.attempts = attempts as number;
  }
}
