/** Turns connection errors into actionable messages. */
import { EXIT } from '../format/exit.ts';
import { CLUSTER_NODE_MESSAGE, Failure, unavailable, usage } from '../format/failure.ts';
import type { Address } from './address.ts';

/** A connection failure that is worth retrying, such as a restart or a DNS error. */
export class Unreachable extends Failure {
  constructor(message: string) {
    super(message, EXIT.unavailable);
  }
}

const MESSAGES: Record<string, string> = {
  ECONNREFUSED: 'connection refused; is the server running?',
  ENOENT: 'no such socket',
  ENOTFOUND: 'host not found',
  EAI_AGAIN: 'DNS lookup failed',
  ETIMEDOUT: 'connection timed out; check the address and firewall',
  EHOSTUNREACH: 'host unreachable',
  ECONNRESET: 'connection reset; is this a Redis server, and does it require TLS (rediss://)?',
};

type Cause = Error & { code?: string; command?: { name?: string } };

export function connectionError(address: Address, error: Cause): Error {
  const { display, source } = address;
  const cannot = `cannot connect to ${display} (${source})`;
  const { message, code = '' } = error;
  if (/^(NOAUTH|WRONGPASS|ERR .*password|ERR AUTH)/.test(message)) return authError(address, message);
  if (error.command?.name === 'select' && !/^(BUSY|LOADING|ERR max number)/.test(message))
    return databaseError(address, error);
  if (/^(NOPERM|MOVED)/.test(message)) return error;
  if (/^Protocol error/.test(message))
    return unavailable(`${cannot}: protocol error; this is not a Redis server`);
  if (/CERT|ISSUER|SIGNATURE/.test(code))
    return unavailable(
      `${cannot}: certificate verification failed (${message}); pass the CA with --cacert FILE, or skip verification with --insecure`,
    );
  if (/^(EPROTO|ERR_SSL)/.test(code))
    return unavailable(
      `${cannot}: TLS handshake failed (${code}); use redis:// if the server does not use TLS`,
    );
  const text = MESSAGES[code] ?? (/^LOADING/.test(message) ? 'the server is loading its dataset' : message);
  const hint = /^no reply within/.test(text)
    ? `; is the server up${address.tls ? ', with TLS enabled' : ''}?`
    : '';
  return new Unreachable(`${cannot}: ${text}${hint}`);
}

/** Omits the username, because people often put the password in its place. */
function authError({ display, source, username, password }: Address, reply: string): Failure {
  const given =
    password !== undefined
      ? 'rejected the username or password'
      : `requires a password, but the URL has ${username === undefined ? 'none' : 'only a username'}; use redis://USER:PASSWORD@HOST or redis://:PASSWORD@HOST`;
  return new Failure(`the server ${display} (${source}) ${given} (${reply})`, EXIT.noPermission);
}

function databaseError({ display, source, db }: Address, error: Error): Error {
  if (/cluster mode/.test(error.message)) return unavailable(CLUSTER_NODE_MESSAGE);
  if (error.message.startsWith('NOPERM')) return error;
  return usage(`${display} (${source}): the server has no database ${db} (${error.message})`);
}
