/** What the subcommands say about an overloaded name. */
import { bad } from '../format/color.ts';
import type { Entry } from './entry.ts';

export const OVERLOAD = {
  mark: 'OVERLOADED',
  meaning: 'callers are giving up, and the newest goes first',
  fix: 'shorten the hold, split the lock, or set maxWaiters',
} as const;

/** Explains the mark, if one of the entries has it. The lines fit a narrow terminal. */
export function overloadLines(entries: readonly Entry[]): string[] {
  if (!entries.some(({ overloaded }) => overloaded)) return [];
  return ['', `${bad(OVERLOAD.mark)}: ${OVERLOAD.meaning}.`, `To fix it, ${OVERLOAD.fix}.`];
}
