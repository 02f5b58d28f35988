/** Marks the code in the text of a fix, for the reports that can set it as code. */

/** A noncharacter, since a backtick may occur in the code that a fix repeats. */
const MARK = '\uFDD0';

export const withoutMarkup = (text: string): string => text.replaceAll(MARK, '');

export const code = (text: string): string => `${MARK}${withoutMarkup(text)}${MARK}`;

/** Prose and code in turn, starting with prose. */
export const partsOf = (text: string): string[] => text.split(MARK);
