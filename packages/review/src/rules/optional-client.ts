/** The interpreter does not see `?.`, so this is found in the code. */
import type { Acquire } from '../analysis/values/event.ts';
import type { Code } from '../syntax/code.ts';
import { walk } from '../syntax/walk.ts';
import { locationOf } from './location.ts';

/** `const ok = await redis?.set(…); if (ok === null)`, which lets `undefined` pass. */
export function noteOnOptionalClient(acquire: Acquire): string | undefined {
  const { scope, line } = locationOf(acquire);
  const replyOf = (code: Code): string | undefined => {
    if (code.is !== 'assign' || !('name' in code.target)) return undefined;
    const { value } = code;
    const isAcquire = value.is === 'call' && value.name === 'set' && value.line === line;
    return isAcquire && value.isOptional ? code.target.name : undefined;
  };
  let passes = false;
  walk(scope.fn.body, (code) => {
    if (code.is !== 'block') return;
    passes ||= code.items.some((item, i) => isCheckForNull(code.items[i + 1], replyOf(item)));
  });
  return passes ? 'without a client the reply is undefined, which passes the check for null' : undefined;
}

function isCheckForNull(code: Code | undefined, reply: string | undefined): boolean {
  if (code?.is !== 'if' || code.test.is !== 'binary' || !code.test.isStrict) return false;
  const { left, right } = code.test;
  const isNull = right.is === 'constant' && right.value === null && !right.isUndefined;
  return isNull && 'name' in left && left.name === reply;
}
