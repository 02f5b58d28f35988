import { DeadlockError } from '../errors.ts';
import { withMessage } from '../util/messages.ts';

const WITHIN = /; if [^;]*, pass within: \[\]$/;
const REENTRANT = /, or set reentrant: true/;

/** Removes `within` and `reentrant` from a `DeadlockError`'s advice, for a call that accepts neither. */
export function withoutOptionAdvice(error: unknown): unknown {
  return without(REENTRANT, withoutWithinAdvice(error));
}

export function withoutWithinAdvice(error: unknown): unknown {
  return without(WITHIN, error);
}

function without(advice: RegExp, error: unknown): unknown {
  return error instanceof DeadlockError ? withMessage(error, error.message.replace(advice, '')) : error;
}
