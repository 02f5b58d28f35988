import { DeadlockError } from '../errors.ts';
import { withMessage } from '../util/messages.ts';

const OPTION_ADVICE = /, or set reentrant: true|; if [^;]*, pass within: \[\]$/g;

/** For a call that accepts neither `within` nor `reentrant`: removes them from a `DeadlockError`'s advice. */
export function withoutOptionAdvice(error: unknown): unknown {
  return error instanceof DeadlockError
    ? withMessage(error, error.message.replace(OPTION_ADVICE, ''))
    : error;
}
