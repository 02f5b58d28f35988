/** Turns connection errors into actionable messages. */
import type { ConnectionOptions as TlsOptions } from 'node:tls';
import { EXIT } from '../format/exit.ts';
import { CLUSTER_NODE_MESSAGE, Failure, unavailable, usage } from '../format/failure.ts';
import { tlsFailure } from '../internal.ts';
import type { Address } from './address.ts';
import { CLIENT_CERTIFICATE_ADVICE, tlsMessage } from './tls.ts';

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

export function connectionError(address: Address, error: Cause, tlsOptions: TlsOptions): Error {
  const { display, source } = address;
  const cannot = `cannot connect to ${display} (${source})`;
  const { message, code = '' } = error;
  if (/^All sentinels.*(NOAUTH|WRONGPASS)/s.test(message))
    return new Failure(
      `${cannot}: the Sentinels require their own password; set REDIS_SENTINEL_PASSWORD`,
      EXIT.noPermission,
    );
  if (/^(NOAUTH|WRONGPASS|ERR .*password|ERR AUTH)/.test(message)) return authError(address, message);
  if (error.command?.name === 'select' && !/^(BUSY|LOADING|ERR max number)/.test(message))
    return databaseError(address, error);
  if (/^(NOPERM|MOVED)/.test(message)) return error;
  if (/^Unknown RESP type/.test(message))
    return unavailable(`${cannot}: protocol error; this is not a Redis server`);
  const tls = tlsFailure(error);
  if (tls !== undefined) return unavailable(`${cannot}: ${tlsMessage(tls.problem, tls.reason, tlsOptions)}`);
  if (address.tls && (/^(ECONNRESET|EPIPE)$/.test(code) || /^Connection is closed/.test(message)))
    return new Unreachable(`${cannot}: ${closedDuringTls(error, tlsOptions)}`);
  const text = MESSAGES[code] ?? (/^LOADING/.test(message) ? 'the server is loading its dataset' : message);
  const hint = /^no reply within/.test(text)
    ? `; is the server up${address.tls ? ', with TLS enabled' : ''}?`
    : '';
  return new Unreachable(`${cannot}: ${text}${hint}`);
}

/** With TLS 1.3, a server checks the client's certificate after the handshake, and its alert can get lost. */
function closedDuringTls({ message }: Cause, { cert }: TlsOptions): string {
  if (/before secure TLS/.test(message))
    return 'connection closed during the TLS handshake; use redis:// if the server does not use TLS';
  return cert === undefined
    ? `connection closed by the server; if it requires a client certificate, ${CLIENT_CERTIFICATE_ADVICE}`
    : 'connection closed by the server; it may have rejected the client certificate';
}

/** Omits the username, because people often put the password in its place. */
function authError({ display, source, username, password }: Address, reply: string): Failure {
  const withLogin = (login: string) => display.replace('://', `://${login}@`);
  const given =
    password !== undefined
      ? 'rejected the username or password'
      : `requires a password, but the URL has ${username === undefined ? 'none' : 'only a username'}; use ${withLogin(':PASSWORD')} or ${withLogin('USER:PASSWORD')}`;
  return new Failure(`the server ${display} (${source}) ${given} (${reply})`, EXIT.noPermission);
}

function databaseError({ display, source, db }: Address, error: Error): Error {
  if (/cluster mode/.test(error.message)) return unavailable(CLUSTER_NODE_MESSAGE);
  if (error.message.startsWith('NOPERM')) return error;
  return usage(`${display} (${source}): the server has no database ${db} (${error.message})`);
}
