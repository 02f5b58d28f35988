/**
 * Keeps the source code of a computed value, so that a fix can repeat an expiry. The value itself is too coarse
 * for that: `TimeUnit.MINUTES.toMillis(15)` evaluates to 15.
 */
import type { Code } from '../../syntax/code.ts';
import { DEADLINE, TIMED_WAIT } from './deadline.ts';
import type { Scope } from './scope.ts';
import type { Value } from './value.ts';

const MAX_LENGTH = 80;

export const sourceOf = (value: Value): string | undefined => ('source' in value ? value.source : undefined);

/** Like `withSource`, for an operator. Arithmetic on plain numbers is exact, and a template of one part keeps it. */
export function computedBy(code: Code, operands: readonly Value[], value: Value, scope: Scope): Value {
  const isExact = value.is === 'constant' && operands.every((one) => sourceOf(one) === undefined);
  return isExact || (operands.length === 1 && value.is === 'text') ? value : withSource(value, code, scope);
}

/** They change only the type, which a fix chooses itself. */
export const KEEPS_AMOUNT = /^(to_?s(tring)?|str(ing|val)?|valueOf|itoa|tonumber)$/i;

/** Records that `code` has computed the value. */
export function withSource(value: Value, { start = 0, end = 0 }: Code, { unit, fn, caller }: Scope): Value {
  switch (value.is) {
    case 'constant':
      if (typeof value.value !== 'number') return value;
      break;
    case 'made':
      if (value === DEADLINE || value === TIMED_WAIT) return value;
      break;
    case 'unknown':
    case 'text':
    case 'stored':
      break;
    default:
      return value;
  }
  // The variables of a script or of a helper mean nothing in its caller.
  const isLocal =
    unit.language === 'lua' || (caller !== undefined && fn.name !== '' && fn.parameters.length > 0);
  const isUsable = !isLocal && end - start <= MAX_LENGTH;
  return { ...value, source: isUsable ? unit.text.slice(start, end) : '' };
}

/** After `ttl = ttl * 1000`, that code would compute another value, so the variable stands for it. */
export function assignedTo(name: string, value: Value): Value {
  return 'source' in value && value.source?.split(/\W/).includes(name) ? { ...value, source: name } : value;
}
