/**
 * Splits a text into the terms of one field of the index. Without a field, the text is a query, and gets the
 * terms of all fields. A mark at its start keeps each kind of term from matching in another field:
 *
 * - `words`: each word.
 * - `heading`: the whole text, as in `=a b`.
 * - `codes`: each word in capitals, without the library's prefix, as in `#LEASE_LOST` or `#NOAUTH`.
 * - `synonyms`: each line, as in `+token bucket`, so that a query has to contain all of a synonym.
 * - `messages`: each run of three words, as in `~a b c`.
 *
 * VitePress sends this function to the browser as text, so it must be self-contained.
 */
export function tokenize(text: string, field?: string): string[] {
  const stopWords = `a about after all am an and any are at be been but by can could did do does for from get
    gets getting had has have how i if in into is it its me my of on or our should so that the their there this
    to us was we were what when where whether which while why will with would you your`.split(/\s+/);
  const isMeaningful = (word: string): boolean =>
    /\p{L}/u.test(word) && !stopWords.includes(word.toLowerCase());
  const wordsOf = (part: string): string[] =>
    part
      // Indexed text is HTML.
      .replace(/&#?\w+;/g, ' ')
      .replace(/\b\w+n['’]t\b|\bcannot\b/gi, 'not')
      .match(/[\p{L}\p{N}_]+/gu) ?? [];
  const runsOf = (words: string[], length: number): string[][] =>
    words.slice(length - 1).map((_, i) => words.slice(i, i + length));
  const asSynonym = (words: string[]): string => `+${words.join(' ')}`;
  const phrasesOf = (line: string): string[] =>
    runsOf(wordsOf(line.replace(/\d[\d\W]*/g, '0 ')), 3)
      // A run such as "from 0 to" identifies no message.
      .filter((run) => run.filter(isMeaningful).length >= 2)
      .map((run) => `~${run.join(' ')}`);

  const words = wordsOf(text);
  const heading = words.length > 0 ? [`=${words.join(' ')}`] : [];
  const codes = words
    .map((word) => word.replace(/^(ERR_)?HOLDFAST_/, ''))
    .filter((word) => /^[A-Z_]{5,}$/.test(word))
    .map((code) => `#${code}`);
  if (field === 'words') return words;
  if (field === 'heading') return heading;
  if (field === 'codes') return codes;
  if (field === 'synonyms') return text.split('\n').map(wordsOf).map(asSynonym);
  if (field === 'messages') return text.split('\n').flatMap(phrasesOf);

  const keywords = words.filter((word) => !stopWords.includes(word.toLowerCase()));
  const synonyms = [1, 2, 3, 4].flatMap((length) => runsOf(words, length)).map(asSynonym);
  // A few words are a topic and not a pasted error, even if messages contain them, as with "read write lock".
  const phrases = words.length > 4 ? phrasesOf(text) : [];
  return [...new Set([...keywords, ...heading, ...codes, ...synonyms, ...phrases])];
}
