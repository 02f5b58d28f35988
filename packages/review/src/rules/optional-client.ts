/** The interpreter does not see `?.`, so this is found in the text. */
import type { Acquire } from '../analysis/values/event.ts';
import { locationOf } from './location.ts';

const OPTIONAL_CLIENT = /^[^\n]*?\b(\w+) = await [\w$.]+\?\.set\([^;\n]*[;\n]\s*if ?\(\1 [!=]== null\)/;

/** In lines, for an acquire and its check. */
const LONGEST_ACQUIRE = 20;

/** `const ok = await redis?.set(…); if (ok === null)`, which lets `undefined` pass. */
export function noteOnOptionalClient(acquire: Acquire): string | undefined {
  const { scope, line } = locationOf(acquire);
  const lines = scope.unit.text.split('\n').slice(line - 1, line + LONGEST_ACQUIRE);
  return OPTIONAL_CLIENT.test(withCallsOnOneLine(lines.join('\n')))
    ? 'without a client the reply is undefined, which passes the check for null'
    : undefined;
}

/** Undoes the line breaks that a formatter puts between parentheses. */
function withCallsOnOneLine(code: string): string {
  let depth = 0;
  return code.replace(/[()\n]/g, (one) => {
    if (one === '\n') return depth > 0 ? ' ' : one;
    depth += one === '(' ? 1 : -1;
    return one;
  });
}
