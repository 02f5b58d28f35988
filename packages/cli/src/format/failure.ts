/** Maps any error to an exit code and an actionable one-line message. */
import { EXIT } from './exit.ts';
import { suggest } from './suggest.ts';
import { inCliTerms } from './wording.ts';

export class Failure extends Error {
  override readonly name = 'Failure';
  constructor(
    message: string,
    readonly exitCode: number,
  ) {
    super(message);
  }
}

export function usage(message: string): Failure {
  return new Failure(message, EXIT.usage);
}

export function unavailable(message: string): Failure {
  return new Failure(message, EXIT.unavailable);
}

/** Keyed by error code, so that this module need not load the library. */
const BY_CODE: Record<string, number> = {
  HOLDFAST_ACQUIRE_TIMEOUT: EXIT.busy,
  HOLDFAST_LEASE_LOST: EXIT.lost,
  HOLDFAST_WRONG_TYPE: EXIT.wrongType,
  HOLDFAST_CONNECTION: EXIT.unavailable,
  HOLDFAST_QUORUM: EXIT.unavailable,
  HOLDFAST_CLOSED: EXIT.unavailable,
  HOLDFAST_SERVER_REFUSED: EXIT.unavailable,
};

const DENIED = /^(NOAUTH|NOPERM|WRONGPASS|ERR invalid password|ERR AUTH)/;

/** In a script, a denial begins with ERR. Redis 7.0 does not say which command was denied. */
const DENIED_IN_SCRIPT =
  /(?:The user executing the script can't|ACL failure in script:) .*?(?= script: |\)|$)/;

export function toFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (!(error instanceof Error)) return new Failure(String(error), EXIT.software);
  const { code, reply } = error as Error & { code?: unknown; reply?: unknown };
  const text = typeof reply === 'string' ? reply : error.message;
  if (DENIED.test(text) || DENIED_IN_SCRIPT.test(text))
    return new Failure(denied(error.message, text), EXIT.noPermission);
  if (/^(MOVED|CROSSSLOT)/.test(text)) return unavailable(CLUSTER_NODE_MESSAGE);
  if (typeof code === 'string' && code in BY_CODE)
    return new Failure(inCliTerms(error.message), BY_CODE[code] ?? EXIT.software);
  if (/^(Command timed out|Connection is closed|no reply within)/.test(error.message))
    return unavailable('no reply from the server within 5 s; is it up and reachable?');
  if (error.name === 'ReplyError') return unavailable(`server error: ${error.message}`);
  // The library's argument validation names the invalid argument.
  if (error instanceof TypeError || error instanceof RangeError) return usage(inCliTerms(error.message));
  return new Failure(`internal error: ${error.message}; please report this bug`, EXIT.software);
}

export const CLUSTER_NODE_MESSAGE =
  'this server is a Redis Cluster node; connect with redis-cluster://HOST:PORT';

function denied(message: string, reply: string): string {
  // Extract the server's error from the library's message.
  const [what] = /(?:NOPERM|NOAUTH|WRONGPASS)[^)]*/.exec(message) ??
    DENIED_IN_SCRIPT.exec(message) ?? [message];
  // Without these permissions, `doctor` cannot run either.
  const [, needed] = /'(cluster|select)\b/.exec(what) ?? [];
  const first = needed === undefined ? '' : `grant +${needed}, then `;
  if (reply.startsWith('NOPERM') || DENIED_IN_SCRIPT.test(message))
    return `permission denied: ${what}; ${first}run ${suggest('doctor')} for the required ACL rule`;
  const problem = /NOAUTH/.test(message) ? 'requires a password' : 'rejected the username or password';
  return `the server ${problem}: ${what}; set the credentials in REDIS_URL or --url`;
}
