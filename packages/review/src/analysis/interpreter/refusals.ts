/** The values with which the clients report a refusal, and the comparisons that never match them. */
import { type Code, isJavaScript, type Language } from '../../syntax/code.ts';
import type { Command } from '../redis/command.ts';
import type { Branch } from '../values/branches.ts';
import type { Refusal, Value } from '../values/value.ts';

/** Known only for a client's own SET or SETNX. A wrapper or a framework's cache may convert the reply. */
export function refusalOf(
  { spelling = '', rest, isCache }: Command,
  language: Language,
): Refusal | undefined {
  const name = language === 'lua' ? spelling.toLowerCase() : spelling;
  if (isCache) return undefined;
  if (name === 'setnx' && rest.length === 1)
    return /python|ruby/.test(language) ? false : asReceived(0, language);
  if (name.toLowerCase() !== 'set') return undefined;
  return language === 'ruby' ? undefined : asReceived(null, language);
}

/** A nil or a 0 from the server. The clients of the other languages differ, or their types are checked. */
export function asReceived(reply: null | 0, language: Language): Refusal | undefined {
  if (language === 'lua') return reply ?? false;
  return isJavaScript(language) || /python|ruby/.test(language) ? reply : undefined;
}

/** The only branch of a comparison such as `reply === 0`, if the reply is a refusal that is never 0. */
export function misread(
  { op, left, right, isStrict }: Code & { is: 'binary' },
  [a, b]: readonly [Value, Value],
  language: Language,
): Branch[] | undefined {
  const [reply, other, source] = a.is === 'reply' ? [a, b, right] : [b, a, left];
  if (!/^[!=]=$/.test(op) || reply.is !== 'reply' || reply.literal === undefined) return undefined;
  // The analysis also takes some unknown values for `null`.
  if (other.is !== 'constant' || other.value || (other.value === null && source.is !== 'constant'))
    return undefined;
  const matches =
    isStrict || language === 'ruby' || language === 'lua'
      ? reply.literal === other.value && !('isUndefined' in source)
      : (reply.literal === null) === (other.value === null);
  return matches ? undefined : [{ yes: op === '!=', event: { what: 'misread', key: '' } }];
}

const GUESS = { what: 'guess', key: '' } as const;

/**
 * The further branch of `if reply`, where a refusal may be truthy: a value that a script has computed, or 0 in
 * Ruby and Lua, unless a wrapper converts it.
 */
export function guessedTruth(value: Value, language: Language): Branch[] {
  const isTruthyZero = value.is === 'reply' && value.literal === 0 && /ruby|lua/.test(language);
  return isTruthyZero || (value.is === 'unknown' && value.isScriptReply) ? [{ yes: true, event: GUESS }] : [];
}

/**
 * The further branch of a comparison that a refusal matches only in one of its types. `'0'` needs a setting such
 * as ioredis's `stringNumbers`, and `0` misses the `false` of a failed script.
 */
export function guessedMismatch(
  { op, isStrict }: Code & { is: 'binary' },
  [a, b]: readonly [Value, Value],
  language: Language,
): Branch[] {
  const [reply, other] = a.is === 'reply' ? [a, b] : [b, a];
  if (!/^[!=]=$/.test(op) || reply.is !== 'reply' || other.is !== 'constant') return [];
  const comparesTypes = isStrict || /python|ruby|lua/.test(language);
  const mayDiffer = other.value === '0' ? reply.literal !== undefined : other.value === 0 && reply.orFalse;
  return comparesTypes && mayDiffer ? [{ yes: op === '!=', event: GUESS }] : [];
}
