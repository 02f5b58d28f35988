/**
 * Encodes the user's commands of `guard()` and `transact()` as the keys and arguments of a script, and
 * decodes their results. `RedisGuard` uses it, and so do the locks, whose acquire can carry a transaction's
 * reads. The server's side of the format is in `lua/parts/transaction/read-commands.lua`.
 */
import type { ExpiringKey } from '../../protocol/expiring-keys.ts';
import type { Guarded } from '../../protocol/guard.ts';
import { leaseValue } from '../../protocol/holder-id.ts';
import { type Results, type Role, type Snapshot, UNDECODABLE } from '../guard.ts';
import { type AcquireReply, isGrant } from '../target.ts';
import { rows } from './replies.ts';
import type { ScriptCall } from './script-call.ts';
import type { ScriptRequest, ScriptRunner } from './script-runner.ts';

/**
 * Appends the commands to the script's own keys and arguments, and returns what its call has to say of them.
 * All words but the keys are packed into one argument, since concealing each of them from traces would double
 * the client's work. `SET x 1` adds the key 'x', and the argument 'ka3:SET1:1'.
 */
export function appendCommands(
  keys: string[],
  args: string[],
  commands: readonly Guarded[],
  role: Role,
): Pick<ScriptCall, 'values' | 'packedWords'> {
  let text = '';
  let valueCount = 0;
  for (const one of commands) {
    keys.push(...one.keys);
    text += (one.layout ?? 'k'.repeat(one.keys.length) + 'a'.repeat(one.args.length)) + packed(one.command);
    for (const arg of one.args) text += packed(arg);
    valueCount += one.args.length;
  }
  // The lengths have to be right with any client, however it would encode half of a surrogate pair.
  text = text.toWellFormed();
  args.push(text);
  // List the written keys that may have expired since they were read: see `protocol/expiring-keys.ts`.
  const expiring = role.of === 'writes' ? role.expiring : [];
  for (const { index, atMs, keepsExpiry, isCombined } of expiring)
    args.push(String(index), atMs, keepsExpiry ? '1' : '0', isCombined ? '1' : '0');
  return { values: valueCount > 0 ? [text] : undefined, packedWords: commands.length + valueCount };
}

const packed = (word: string): string => `${Buffer.byteLength(word)}:${word}`;

/**
 * Decodes the results of the commands. The replies of `guard()` stay as the client has returned them.
 * @param fields the end of the script's reply: a status and a reply for each command, and then the expiries
 *   of the keys that were read
 */
export function resultsOf(fields: readonly unknown[], commands: readonly Guarded[], { of }: Role): Results {
  const results = fields.slice(0, 2 * commands.length);
  for (let i = 0; i < results.length; i += 2) {
    results[i] = String(results[i]);
    if (of === 'guard' || results[i] === 'error') continue;
    const found = { hasReplacement: false };
    results[i + 1] = untyped(results[i + 1], found);
    if (of === 'reads' && found.hasReplacement) results[i] = UNDECODABLE;
  }
  return { results, expiring: expiringKeys(fields.slice(results.length), commands) };
}

/**
 * Reverses `typed` in `lua/parts/transaction/append-results.lua`. The first character of a value is its type:
 * `_` null, `:` an integer, `$` text, and `?` text that contains U+FFFD on the server. So a U+FFFD in a `$`
 * text is the client's replacement for bytes that are not UTF-8, which sets `found.hasReplacement`.
 */
function untyped(reply: unknown, found: { hasReplacement: boolean }): unknown {
  if (Array.isArray(reply)) return reply.map((one) => untyped(one, found));
  const text = String(reply);
  if (text === '_') return null;
  if (text[0] === ':') return Number(text.slice(1));
  if (text[0] === '$' && text.includes('\ufffd')) found.hasReplacement = true;
  return text.slice(1);
}

function expiringKeys(fields: readonly unknown[], reads: readonly Guarded[]): ExpiringKey[] {
  if (fields.length === 0) return [];
  const keys = reads.flatMap((read) => read.keys);
  return rows(fields, 2).map(([index, atMs = '']) => ({ key: keys[Number(index)] ?? '', atMs }));
}

const READS: Role = { of: 'reads' };

/** The call of an acquire script that also reads. Its first argument is the holderId. */
interface ReadingRequest extends Pick<ScriptRequest, 'script' | 'limits' | 'subject'> {
  readonly keys: string[];
  readonly args: string[];
  readonly lateGrant: NonNullable<ScriptRequest['lateGrant']>;
}

/**
 * Sends an acquire together with the reads of `snapshot`. If the reply is a grant, their results are stored
 * in `snapshot.taken`. A reply that arrives after the call has failed never fills the snapshot.
 * @param parseAcquire parses the reply of the ordinary acquire script
 */
export function acquireAndRead(
  runner: ScriptRunner,
  { script, keys, args, limits, subject, lateGrant }: ReadingRequest,
  snapshot: Snapshot,
  parseAcquire: (raw: unknown) => AcquireReply,
): Promise<AcquireReply> {
  const { reads } = snapshot;
  snapshot.taken = undefined;
  const { values, packedWords } = appendCommands(keys, args, reads, READS);
  const parse = (raw: unknown) => parseAcquire((raw as unknown[])[0]);
  return runner.run({ script, keys, args, values, packedWords, limits, subject, parse, lateGrant }, (raw) => {
    const reply = parse(raw);
    // If `snapshot.reads` was replaced, the transaction's acquire has ended, and nobody wants the results.
    if (isGrant(reply) && snapshot.reads === reads) {
      const value = leaseValue(args[0] as string, reply.fencingToken);
      snapshot.taken = { value, read: resultsOf((raw as unknown[]).slice(1), reads, READS) };
    }
    return reply;
  });
}
