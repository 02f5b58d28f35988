export type Reply = null | string | number | readonly Reply[];

/** An error reply. `message` starts with the error code: `NOSCRIPT …`, `WRONGTYPE …`, `ERR …`. */
export class ReplyError extends Error {
  override name = 'ReplyError';
}

/** A status reply such as `+OK`: a client sees a string, but a script sees `{ ok = 'OK' }`. */
export class Status {
  constructor(readonly text: string) {}
}

/** The internal result of a command. */
export type Answer = Reply | Status;

export const OK = new Status('OK');

export const syntaxError = () => new ReplyError('ERR syntax error');
export const wrongType = () =>
  new ReplyError('WRONGTYPE Operation against a key holding the wrong kind of value');
