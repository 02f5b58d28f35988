/** Cuts a lock's holders or waiters down to the page that the user has asked for. Pure functions. */
import { wordsOf } from './search.ts';

/** A holder takes much room, and the timeline and the queue come below the holders. */
const PAGE_SIZES = { holders: 5, queue: 50 };

export interface PageQuery {
  /** How many matching entries come before the page. */
  readonly from: number;
  readonly size: number;
  /** The words that an entry has to contain. */
  readonly words: readonly string[];
}

/** Where a page is in its list. */
export interface PagePosition {
  readonly from: number;
  readonly size: number;
  /** How many entries of the whole list match the search. */
  readonly matching: number;
}

/** Reads the parameters `LISTFrom` and `LISTFind` of a URL. */
export function pageQueryOf(query: URLSearchParams, list: 'holders' | 'queue'): PageQuery {
  const from = Number(query.get(`${list}From`));
  return {
    from: Number.isSafeInteger(from) && from > 0 ? from : 0,
    size: PAGE_SIZES[list],
    words: wordsOf(query.get(`${list}Find`) ?? ''),
  };
}

/**
 * If the list has become too short for the page, the result is its last page.
 * @param length the length of the whole list, if `entries` is only its beginning
 */
export function pageOf<T>(
  entries: readonly T[],
  { from, size, words }: PageQuery,
  textOf: (entry: T) => string,
  length = entries.length,
): { readonly entries: T[]; readonly position: PagePosition } {
  const isMatch = (text: string) => words.every((word) => text.includes(word));
  const found = words.length === 0 ? entries : entries.filter((entry) => isMatch(textOf(entry)));
  const first = from < found.length ? from : Math.max(0, Math.ceil(found.length / size) - 1) * size;
  return {
    entries: found.slice(first, first + size),
    position: { from: first, size, matching: words.length === 0 ? length : found.length },
  };
}
