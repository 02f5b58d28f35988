/**
 * Finds out what an error of a client means, from the server's error word or the client's own text. Pure
 * functions.
 */

import {
  ConnectionError,
  HoldfastError,
  QuorumError,
  ServerRefusedError,
  type Subject,
  WrongTypeError,
} from './errors.ts';
import { DeadlineError } from './util/deadline.ts';
import { withoutSecrets } from './util/messages.ts';

/**
 * - `no script`: the server does not know the script of this digest, so send its text
 * - `wrong type`: the key holds something else
 * - `refused now`: the cause will pass (failover, loading, slot migration, …), so try again until the
 *   deadline
 * - `refused`: trying again does not help
 * - `unreachable`: no reply came; the command may have run or not
 */
export interface Failure {
  readonly kind: 'no script' | 'wrong type' | 'refused now' | 'refused' | 'unreachable';
  /** The first word of the server's error; `''` if it did not reply. */
  readonly word: string;
}

const TRANSIENT = new Set([
  'LOADING',
  'READONLY',
  'CLUSTERDOWN',
  'TRYAGAIN',
  'MOVED',
  'ASK',
  'MASTERDOWN',
  'BUSY',
  'NOREPLICAS',
]);
const PERMANENT = new Set([
  'OOM',
  'NOPERM',
  'NOAUTH',
  'WRONGPASS',
  'MISCONF',
  'NOPROTO',
  'CROSSSLOT',
  'ERR',
  'EXECABORT',
  'QUEUED',
]);
/**
 * Redis 6 wraps the error of a command in a script: "ERR Error running script … : @user_script:1: WRONGTYPE
 * …".
 */
const WRAPPED = /@user_script:\s*\d+: ?-?([A-Z]{3,})\b/;

export function classify(error: unknown): Failure {
  const text = error instanceof Error ? error.message : String(error);
  if (/^NOSCRIPT\b/.test(text)) return { kind: 'no script', word: 'NOSCRIPT' };
  const word = serverWord(text);
  if (word === 'WRONGTYPE') return { kind: 'wrong type', word };
  if (TRANSIENT.has(word)) return { kind: 'refused now', word };
  if (PERMANENT.has(word)) return { kind: 'refused', word };
  return isErrorReply(error) ? { kind: 'refused', word: 'ERR' } : { kind: 'unreachable', word: '' };
}

/** For a reply without a known code, which only the client's class of error tells from a lost connection. */
function isErrorReply(error: unknown): boolean {
  // Envoy answers for a server that it cannot reach, for example with "no upstream host".
  if (!(error instanceof Error) || /\bupstream\b/.test(error.message)) return false;
  return error.name === 'ReplyError' || /^(SimpleError|BlobError|ErrorReply)$/.test(error.constructor.name);
}

/**
 * A Cluster client gives up with this after following redirections in a circle. It still counts as
 * `unreachable`, since one of those attempts may have lost its connection after the command had run. A last
 * error of MOVED proves nothing: the other nodes also redirect to a dead primary. node-redis cannot find the
 * target of an ASK if that node has no slot yet.
 */
const REDIRECTED =
  /Too many Cluster redirections(?:$|\. Last error: \w+: (?:ASK|TRYAGAIN) )|Cannot find node /;

/** How ioredis and node-redis reject a command while they are disconnected, if they do not queue it. */
const UNSENT = /^(Stream isn't writeable and enableOfflineQueue|The client is offline$)/;

/** Whether the command has certainly not left this process. */
export function isUnsent(error: unknown): boolean {
  return error instanceof Error && UNSENT.test(error.message);
}

export function isSlotMoving(error: unknown): boolean {
  return ['MOVED', 'ASK', 'TRYAGAIN'].includes(classify(error).word) || REDIRECTED.test(String(error));
}

/** The client speaks to one node of a Cluster, so it cannot reach the names on the other nodes. */
export class ClusterNeededError extends ServerRefusedError {
  constructor(subject: Subject | undefined) {
    const what =
      "this server is a Cluster node, and a standalone client reaches only that node's slots; pass a cluster client instead (ioredis: new Redis.Cluster([…]), node-redis: createCluster(…), GLIDE: GlideClusterClient)";
    super(what, subject, 'MOVED');
  }
}

/** Whether the cause may pass, so that the call is worth another try within its deadline. */
export function isTransient(error: unknown): boolean {
  if (error instanceof QuorumError) return couldAgree(error, isTransient);
  if (error instanceof ClusterNeededError) return false;
  return (
    error instanceof ConnectionError || (error instanceof ServerRefusedError && TRANSIENT.has(error.reply))
  );
}

/**
 * Also true for refusals that last until an operator steps in, or until the client has a fresh password. Only
 * an infinite wait and retries in the background outlast those.
 */
export function isRecoverable(error: unknown): boolean {
  if (error instanceof QuorumError) return couldAgree(error, isRecoverable);
  if (isTransient(error)) return true;
  if (!(error instanceof ServerRefusedError)) return false;
  return isServerFull(error) || ['WRONGPASS', 'NOAUTH'].includes(error.reply);
}

/** The server has run out of memory, disk space or connections. */
export function isServerFull(error: unknown): boolean {
  return ['OOM', 'MISCONF'].includes(wordOf(error)) || /ERR max number of clients/.test(String(error));
}

function wordOf(error: unknown): string {
  return error instanceof ServerRefusedError ? error.reply : classify(error).word;
}

export const isOutOfMemory = (error: unknown): boolean => wordOf(error) === 'OOM';
export const isPermissionMissing = (error: unknown): boolean => wordOf(error) === 'NOPERM';
export const isAcrossShards = (error: unknown): boolean => wordOf(error) === 'CROSSSLOT';

export function permissionError(
  remedy: string,
  subject: Subject | undefined,
  cause: unknown,
): ServerRefusedError {
  return new ServerRefusedError(`permission denied; ${remedy}`, subject, 'NOPERM', cause);
}

export function notReplicated(subject: Subject, what: string): ServerRefusedError {
  return new ServerRefusedError(
    `${what} (minReplicas); check the replicas, or retry later`,
    subject,
    'NOREPLICAS',
  );
}

/** Whether a majority is still possible once the errors that `pass` are over. */
function couldAgree({ votes, majority }: QuorumError, pass: (error: unknown) => boolean): boolean {
  return votes.filter(({ reason }) => reason === undefined || pass(reason)).length >= majority;
}

/** Some clients refuse such a command themselves, and the others pass on the server's ERR. */
const SUBSCRIBED = /in (?:subscriber|PubSub) mode|only \(P\S*SUBSCRIBE /;

function serverWord(text: string): string {
  if (SUBSCRIBED.test(text)) return 'ERR';
  // In a script, a refusal by the ACL rules has a text of its own, and in Redis 7.0 it begins with ERR
  // instead of NOPERM.
  if (/can't (run|access|publish to)|No permissions/i.test(text) && /^(ERR|NOPERM)\b/.test(text))
    return 'NOPERM';
  // Before AUTH, a server refuses commands with many arguments by a protocol error instead of NOAUTH.
  if (/unauthenticated/.test(text)) return 'NOAUTH';
  const wrapped = WRAPPED.exec(text)?.[1];
  return wrapped ?? /^-?([A-Z]{3,})(?=\s)/.exec(text)?.[1] ?? '';
}

const MIGRATING =
  'its Cluster slot is migrating; if no resharding is in progress, finish the interrupted one with `redis-cli --cluster fix`';

const ADVICE: Record<string, string> = {
  TRYAGAIN: MIGRATING,
  ASK: MIGRATING,
  OOM: 'the server is out of memory (maxmemory), so nothing new can be acquired; release and renewal still work',
  MISCONF:
    'the server cannot write to its disk, and refuses writes until it can; check its log and free space',
  NOPERM: 'permission denied; `docs/operations/permissions.md` lists the ACL permissions that Holdfast needs',
  NOAUTH: 'the server requires a password; pass a client that has one',
  WRONGPASS: 'the server rejected the password; pass a client with the right username and password',
  READONLY:
    "this server is a read-only replica, possibly after a failover: make the client reconnect (ioredis: `reconnectOnError: (error) => error.message.includes('READONLY')`; node-redis has no such option, so call `destroy()` and `connect()`), or pass one that follows the primary (Sentinel, Cluster)",
  QUEUED:
    'the client has an open MULTI, so commands are queued until EXEC; give Holdfast a dedicated client, or send the transaction as a whole (`multi()…exec()`)',
  NOREPLICAS:
    'the server rejects writes because too few replicas are connected (min-replicas-to-write); check the replicas, or retry later',
  LOADING: 'the server is still loading its data; try again later',
  CLUSTERDOWN:
    'the cluster is down, or this node does not serve the slot; try again later. If a node was removed from the cluster, shut it down: node-redis keeps sending it commands until then',
  CROSSSLOT:
    "the keys do not share a slot, which a sharded server requires even behind one address; for transact() and guard(), put the same hash tag, like {user:7}, into the lock's name and each key. Otherwise, is this a proxy or a client that rewrites keys?",
  EXECABORT: 'the server refused the transaction as a whole',
};

const TOO_OLD =
  'this server does not support a command that Holdfast needs; use Redis 6.0 or later, or Valkey, and a service that allows scripts to run it';

const NO_TIME = 'this server refuses TIME in scripts, which Holdfast needs for leases and fencing tokens';

/** The text is that of the scripts, since the server's own error does not always name the command. */
export function isTimeRefused(error: unknown): boolean {
  return error instanceof Error && error.message.includes('TIME failed in a script');
}

function adviceFor(error: unknown, word: string): string {
  if (SUBSCRIBED.test(String(error)))
    return 'the client is in subscriber mode, so it cannot run commands; subscribe on a separate client (`client.duplicate()`)';
  if (isTimeRefused(error))
    return word === 'NOPERM'
      ? `${ADVICE.NOPERM}; without +time, ${NO_TIME}`
      : `${NO_TIME}; check rename-command, or use a service that allows it`;
  return isTooOld(error) ? TOO_OLD : (ADVICE[word] ?? 'the server refused');
}

/** An old server replies with a syntax error if it does not know an option of a command. */
function isTooOld(error: unknown): boolean {
  return error instanceof Error && /syntax error|unknown (redis )?command/i.test(error.message);
}

export type TlsProblem =
  | 'untrusted'
  | 'wrong host'
  | 'not valid now'
  | 'no client certificate'
  | 'client certificate rejected'
  | 'handshake'
  | 'not TLS';

export const RESET_AFTER_HANDSHAKE = 'the server reset the connection right after the TLS handshake';

/** Matched in this order against the message. The code is lost when an error is copied or wrapped. */
const TLS_PROBLEMS: readonly (readonly [RegExp, TlsProblem])[] = [
  [/alert certificate required/, 'no client certificate'],
  [/alert (?:unknown ca|\w+ certificate|certificate \w+|decrypt error)/, 'client certificate rejected'],
  [/does not match certificate's altnames/, 'wrong host'],
  [/certificate (?:has expired|is not yet valid)/, 'not valid now'],
  [
    /self.signed certificate|unable to (?:verify|get)[\w ]+certificate|certificate (?:revoked|signature|not trusted|rejected|chain|purpose)|invalid CA/,
    'untrusted',
  ],
  [/wrong version number|packet length too long/, 'not TLS'],
  [/SSL routines|right after the TLS handshake/, 'handshake'],
];

/** `undefined` if it is not a TLS error. `reason` is the readable part of OpenSSL's message. */
export function tlsFailure(error: unknown): { problem: TlsProblem; reason: string } | undefined {
  if (!(error instanceof Error)) return undefined;
  const { message } = error;
  const [, problem] = TLS_PROBLEMS.find(([pattern]) => pattern.test(message)) ?? [];
  const [, reason = message] = /SSL routines:\w*:([^:]+)/.exec(message) ?? [];
  return problem && { problem, reason: reason.trim().slice(0, 300) };
}

const TLS_ADVICE: Record<TlsProblem, string> = {
  untrusted: "the server's TLS certificate is not trusted; pass its CA as the client's TLS option `ca`",
  'wrong host': "the server's TLS certificate is for another host; connect by a name that it lists",
  'not valid now':
    "the server's TLS certificate has expired or is not yet valid; renew it, or check the clock",
  'no client certificate':
    "the server requires a TLS client certificate; pass one as the client's TLS options `cert` and `key`",
  'client certificate rejected':
    'the server rejected the TLS client certificate; it must be valid, and signed by a CA that the server trusts',
  handshake:
    "the TLS handshake failed; if the server requires a client certificate, pass one as the client's TLS options `cert` and `key`",
  'not TLS': 'the TLS handshake failed; does the server use TLS on this port?',
};

export function describeTlsFailure(error: unknown): string | undefined {
  const failure = tlsFailure(error);
  return failure && `${TLS_ADVICE[failure.problem]} (${failure.reason})`;
}

/**
 * The error that the user gets.
 * @param deadlineMs how long the call was tried, for its message
 * @param place see `LastReply`
 */
export function failureError(
  error: unknown,
  subject: Subject | undefined,
  deadlineMs: number,
  place?: string,
): HoldfastError {
  if (error instanceof HoldfastError) return error;
  const { kind, word } = classify(error);
  if (kind === 'wrong type' && subject !== undefined) return new WrongTypeError(subject, '', error);
  if (kind === 'unreachable') {
    const tls = describeTlsFailure(error);
    if (tls !== undefined) return new ConnectionError(tls, subject, error);
    const what = isSlotMoving(error)
      ? MIGRATING
      : `no reply from the server within ${Math.round(deadlineMs)} ms; is it up and reachable?`;
    return new ConnectionError(`${what}${detail(error, place)}`, subject, error);
  }
  return new ServerRefusedError(`${adviceFor(error, word)}${detail(error, place)}`, subject, word, error);
}

/**
 * Rebuilds the last connection error with the total elapsed time. `undefined` means that no request got a
 * reply.
 */
export function withTotalElapsed(
  error: unknown,
  subject: Subject | undefined,
  tookMs: number,
  place: string | undefined,
): unknown {
  if (error !== undefined && !(error instanceof ConnectionError)) return error;
  return failureError(error?.cause, subject, tookMs, place);
}

function detail(error: unknown, place: string | undefined): string {
  // The DeadlineError of one attempt says nothing about the whole call.
  const text = error instanceof Error && !(error instanceof DeadlineError) ? error.message : '';
  const parts = [place, withoutSecrets(text).slice(0, 300)].filter(Boolean);
  return parts.length === 0 ? '' : ` (${parts.join(': ')})`;
}
