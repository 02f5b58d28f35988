/** The errors for invalid arguments, which are not `HoldfastError`s. */

/** A `TypeError` about an argument, with a stable code. */
export function argumentError(message: string): TypeError & { code: string } {
  return Object.assign(new TypeError(message), { code: 'ERR_HOLDFAST_ARGUMENT' });
}

/** A `RangeError` about an argument, with a stable code. */
export function rangeError(message: string): RangeError & { code: string } {
  return Object.assign(new RangeError(message), { code: 'ERR_HOLDFAST_RANGE' });
}

export function isArgumentError(error: unknown): error is TypeError | RangeError {
  return error instanceof Error && 'code' in error && String(error.code).startsWith('ERR_HOLDFAST_');
}
