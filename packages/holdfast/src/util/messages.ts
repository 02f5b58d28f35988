/** Builds the text of errors and warnings. */

/** A name for use in messages: quoted, with control characters escaped, and shortened. */
export function quote(name: string): string {
  return JSON.stringify(name.length > 80 ? `${name.slice(0, 77)}…` : name);
}

/** Puts the subject, if there is one, in front of a message: `lock "report": what`. */
export function prefixed(subject: { kind: string; name: string } | undefined, what: string): string {
  return subject === undefined ? what : `${subject.kind} ${quote(subject.name)}: ${what}`;
}

/**
 * The text of an error of a client or server, without secrets: it removes the user info in URLs, holderIds,
 * and the arguments that a server repeats if it does not know a command, since a password or a holderId may
 * be among them.
 */
export function withoutSecrets(text: string): string {
  return text
    .replace(/\/\/[^/@\s]*@/g, '//***@')
    .replace(/, with args beginning with: .*/s, '')
    .replace(/hf1-[\w-]+/g, '***');
}

/**
 * Replaces an error's message, also in its stack. It changes the error, so callers must not share that error.
 */
export function withMessage<E extends Error>(error: E, message: string): E {
  return Object.assign(error, { stack: error.stack?.replace(error.message, () => message), message });
}

/** The message for an object from another copy of the package, whose private state this copy cannot read. */
export function otherCopyText(what: string): string {
  return `${what} was created by another copy of the holdfast package. Load only one: keep the package out of your bundle (Next.js: serverExternalPackages: ['holdfast']), or run "npm dedupe" if two versions are installed`;
}

/**
 * The text of a warning about a script that runs for long, since the server does nothing else in the
 * meantime.
 */
export function longScriptText(what: string): string {
  return `${what} blocks the server for all its other clients; use smaller batches`;
}

export function noLimitText(): string {
  return 'limit: none has been set for this name on the server (or the server has forgotten the idle semaphore); pass { limit }, or call setLimit()';
}
