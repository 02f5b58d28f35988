/** Finds the comments that silence a note, an unknown timeout, a possible lock, or code that was not read. */
import { readSource } from '../files/read.ts';
import type { InventoryEntry } from '../finding.ts';
import { ERROR_NOTES } from '../rules/after-error.ts';
import type { Fault } from '../rules/fault.ts';
import { type DoubtName, silenceOf } from './comments.ts';

export interface DoubtComment {
  readonly name: DoubtName;
  readonly file: string;
  /** The line of the doubt. */
  readonly line: number;
  /** Empty if no reason was given, in which case nothing is silenced. */
  readonly reason: string;
}

/** Whoever accepts a bug also accepts the suspicion of it, so the bug's name silences that doubt too. */
export function commentsOnEntry(
  { file, line, status, note, timeout }: InventoryEntry,
  text: string,
): DoubtComment[] {
  const find = (name: DoubtName, suspected?: Fault): DoubtComment[] => {
    const lines = text.split('\n');
    const silence = silenceOf(lines, line, name) ?? (suspected && silenceOf(lines, line, suspected));
    return silence ? [{ name, file, line, ...silence }] : [];
  };
  if (status === 'not-a-lock') return [];
  if (status === 'not-understood') return find('possible-lock', timeout === 'no' ? 'no-expiry' : undefined);
  return [
    ...(note ? find('note', Object.values(ERROR_NOTES).includes(note) ? 'fails-open' : undefined) : []),
    ...(timeout === 'unknown' ? find('unknown-timeout', 'no-expiry') : []),
  ];
}

export function commentsOnUnread(unreadLines: ReadonlyMap<string, readonly number[]>): DoubtComment[] {
  const comments: DoubtComment[] = [];
  for (const [file, places] of unreadLines) {
    const read = readSource(file, true);
    const lines = 'text' in read ? read.text.split('\n') : [];
    for (const line of places) {
      const silence = silenceOf(lines, line, 'unread');
      if (silence) comments.push({ name: 'unread', file, line, ...silence });
    }
  }
  return comments;
}

export function isSilenced(
  comments: readonly DoubtComment[],
  name: DoubtName,
  { file, line }: { readonly file: string; readonly line?: number },
): boolean {
  return comments.some((one) => one.name === name && one.file === file && one.line === line);
}
