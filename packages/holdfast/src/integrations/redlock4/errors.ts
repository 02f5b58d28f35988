/** A resource was not locked, extended or unlocked. `cause` says why. */
export class LockError extends Error {
  override readonly name = 'LockError';
  /** How many attempts polling would have made. Not set by `unlock`. */
  attempts: number;

  constructor(message?: string, attempts?: number, options?: { readonly cause?: unknown }) {
    super(message || 'Failed to lock the resource.', options);
    this.attempts = attempts as number;
  }
}
