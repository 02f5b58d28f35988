/** A failed `transact()` says in its error, exactly once, when it is certain that nothing was written. */
import { withMessage } from '../util/messages.ts';

const stated = new WeakSet<Error>();

/** For an error whose message already says so in its own words. */
export function markNothingWritten<E extends Error>(error: E): E {
  stated.add(error);
  return error;
}

/** Adds it to the message, unless the error is marked. */
export function withNothingWritten(error: Error): Error {
  if (stated.has(error)) return error;
  return markNothingWritten(withMessage(error, `${error.message}; nothing was written`));
}
