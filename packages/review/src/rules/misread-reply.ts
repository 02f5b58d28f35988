/** JavaScript that tests something other than the reply. The interpreter sees neither `await` nor `?.`. */
import type { Source } from '../files/load.ts';
import type { Verdict } from './judge.ts';

const SET = String.raw`[\w$.]+\.set(?:nx|NX)?\(`;
/** `if (!redis.set(…))` */
const TESTED_PROMISE = new RegExp(String.raw`\b(?:if|while) ?\(!?\(?${SET}`);
/** `const ok = redis.set(…); if (!ok)` */
const STORED_PROMISE = new RegExp(String.raw`^[^\n]*?\b(\w+) = ${SET}[^;\n]*[;\n]\s*if ?\(!?\1\b(?!\.)`);
/** `const ok = await redis?.set(…); if (ok === null)`, which lets `undefined` pass. */
const OPTIONAL_CLIENT = /^[^\n]*?\b(\w+) = await [\w$.]+\?\.set\([^;\n]*[;\n]\s*if ?\(\1 [!=]== null\)/;
/** `const ok = await redis.set(…, 'NX'); if (ok === false)`, although a refusal is `null`. */
const WRONG_REFUSAL =
  /^[^\n]*?\b(\w+) = await [\w$.]+\.set\([^;\n]*\bNX\b[^;\n]*[;\n]\s*if ?\(\1 [!=]== (?:false|0|undefined)\)/;

/** Adds a note to the verdict on such a lock. */
export function withMisreadReply(verdict: Verdict, project: readonly Source[]): Verdict {
  if (verdict.status !== 'judged' || verdict.note !== undefined) return verdict;
  const source = project.find(({ path }) => path === verdict.file);
  if (source === undefined || !/script$|^tsx$/.test(source.language)) return verdict;
  const lines = source.text.split('\n').slice(verdict.line - 1, verdict.line + 2);
  const code = lines.join('\n');
  if (TESTED_PROMISE.test(lines[0] ?? '') || STORED_PROMISE.test(code))
    return { ...verdict, note: 'the reply is not awaited, and a promise is always truthy' };
  if (OPTIONAL_CLIENT.test(code))
    return { ...verdict, note: 'without a client the reply is undefined, which passes the check for null' };
  if (WRONG_REFUSAL.test(code))
    return { ...verdict, note: 'a refused SET NX replies with null, which this check does not match' };
  return verdict;
}
