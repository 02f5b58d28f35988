/** What the value of a write says about a flag. */

import type { Code } from '../syntax/code.ts';
import { namesIn } from '../syntax/walk.ts';
import { OFF, words } from '../vocabulary.ts';
import type { Resolve } from './keys.ts';
import type { Site, Sites } from './sites.ts';

/** A command with what it stores. An HSET of several fields is one write for each. */
export interface Write extends Site {
  readonly value: Code;
  /** It has further arguments, which may set an expiry. */
  readonly hasOptions: boolean;
}

const STAMP = /\b(now|utcnow|time|date|pid|getpid|hostname|uuid)\b/;

export const isOff = (code: Code): boolean => code.is === 'constant' && OFF.test(String(code.value ?? ''));

const TO_TEXT = /^(str(ing|val)?|to_?s(tring)?|valueof|stringify|dumps|json_encode|encode|itoa|formatbool)$/i;
const MAX_DEPTH = 4;

/** The text of `0`, `String(false)` or a named constant. The name stands for a value that is not known. */
export function constantOf(code: Code | undefined, resolve: Resolve, depth = 0): string | undefined {
  if (code === undefined || depth > MAX_DEPTH) return undefined;
  const inner = (part: Code | undefined): string | undefined => constantOf(part, resolve, depth + 1);
  if (code.is === 'constant') return String(code.value ?? '');
  if (code.is === 'call') return TO_TEXT.test(code.name) ? inner(code.args[0]?.value ?? code.of) : undefined;
  if (code.is !== 'name' && code.is !== 'member') return undefined;
  return /^[A-Z]/.test(code.name) && !isStamp(code)
    ? (inner(resolve(code.name, false)) ?? code.name)
    : undefined;
}

/** `Date.now()` or `str(os.getpid())`: when the flag was set, or by whom. */
export function isStamp(code: Code): boolean {
  if (code.is !== 'call' && code.is !== 'member') return false;
  const converted =
    code.is === 'call' ? (code.args[0]?.value ?? (code.of?.is === 'call' ? code.of : undefined)) : undefined;
  return converted ? isStamp(converted) : STAMP.test(words(...namesIn(code)));
}

/** It stores a constant, a member of an enum or a stamp, which its caller may pass. */
export function storesMark(value: Code, { fn }: Site, sites: Sites): boolean {
  const position = fn.parameters.findIndex(({ name }) => namesIn(value).includes(name));
  const passed = sites.callersOf(fn).flatMap(({ call }) => call.args[position]?.value ?? []);
  return (passed.length > 0 ? passed : [value]).every(
    (code) =>
      code.is === 'constant' ||
      (code.is !== 'call' && 'name' in code && /^[A-Z_]+$/.test(code.name)) ||
      isStamp(code),
  );
}
