/** What the value of a write says about a flag. */

import type { Code } from '../syntax/code.ts';
import { namesIn } from '../syntax/walk.ts';
import { OFF, words } from '../vocabulary.ts';
import type { Site, Sites } from './sites.ts';

const STAMP = /\b(now|utcnow|time|date|pid|getpid|hostname|uuid)\b/;

export const isOff = (code: Code): boolean => code.is === 'constant' && OFF.test(String(code.value ?? ''));

/** `Date.now()` or `str(os.getpid())`: when the flag was set, or by whom. */
function isStamp(code: Code): boolean {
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
