/** Turns connection errors into actionable messages. */
import { EXIT } from '../say/exit.ts';
import { Failure, IN_A_CLUSTER, unavailable, usage } from '../say/failure.ts';
import type { Place } from './place.ts';

/** A connection failure that is worth retrying, such as a restart or a DNS error. */
export class Away extends Failure {
  constructor(message: string) {
    super(message, EXIT.unavailable);
  }
}

const WORDS: Record<string, string> = {
  ECONNREFUSED: 'connection refused; is the server running?',
  ENOENT: 'no such socket',
  ENOTFOUND: 'host not found',
  EAI_AGAIN: 'DNS lookup failed',
  ETIMEDOUT: 'connection timed out; check the address and firewall',
  EHOSTUNREACH: 'host unreachable',
  ECONNRESET: 'connection reset; is this a Redis server, and does it require TLS (rediss://)?',
};

type Cause = Error & { code?: string; command?: { name?: string } };

export function whyNot(place: Place, error: Cause): Error {
  const { shown, from } = place;
  const cannot = `cannot connect to ${shown} (${from})`;
  const { message, code = '' } = error;
  if (/^(NOAUTH|WRONGPASS|ERR .*password|ERR AUTH)/.test(message)) return noEntry(place, message);
  if (error.command?.name === 'select') return noDatabase(place, error);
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
  const text = WORDS[code] ?? (/^LOADING/.test(message) ? 'the server is loading its dataset' : message);
  const hint = /^no reply within/.test(text)
    ? `; is the server up${place.tls ? ', with TLS enabled' : ''}?`
    : '';
  return new Away(`${cannot}: ${text}${hint}`);
}

/** Omits the username, because people often put the password in its place. */
function noEntry({ shown, from, username, password }: Place, said: string): Failure {
  const given =
    password !== undefined
      ? 'rejected the username or password'
      : `requires a password, but the URL has ${username === undefined ? 'none' : 'only a username'}; use redis://USER:PASSWORD@HOST or redis://:PASSWORD@HOST`;
  return new Failure(`the server ${shown} (${from}) ${given} (${said})`, EXIT.noPermission);
}

function noDatabase({ shown, from, db }: Place, error: Error): Error {
  if (/cluster mode/.test(error.message)) return unavailable(IN_A_CLUSTER);
  if (error.message.startsWith('NOPERM')) return error;
  return usage(`${shown} (${from}): the server has no database ${db} (${error.message})`);
}
