/**
 * Splits a text into the terms of one field of the index. Without a field, the text is a query, and gets the
 * terms of all fields. A mark at its start keeps each kind of term from matching in another field:
 *
 * - `words`: each word.
 * - `heading`: the whole text, as in `=a b`.
 * - `codes`: each word in capitals, without the library's prefix, as in `#LEASE_LOST` or `#NOAUTH`.
 * - `errorClass`: each name of an error's class, as in `#LeaseLostError`.
 * - `pairs`: each two neighbouring words, not counting those such as "the", as in `&lock expired`.
 * - `synonyms`: each line, as in `+token bucket`, so that a query has to contain all of a synonym. Here,
 *   "no", "non" and "without" are one word, so "non-blocking" also stands for "without blocking".
 * - `messages`: each run of three words, as in `~a b c`.
 *
 * VitePress sends this function to the browser as text, so it must be self-contained.
 */
export function tokenize(text: string, field?: string): string[] {
  const stopWords = `a about after all am an and any are at be been but by can could did do does during for
    from get gets getting had has have how i if in into is it its me my of on or our should so still that the
    their there this to us was we were what when where whether which while why will with would you
    your`.split(/\s+/);
  const isMeaningful = (word: string): boolean =>
    /\p{L}/u.test(word) && !stopWords.includes(word.toLowerCase());
  const wordsOf = (part: string): string[] =>
    part
      // Indexed text is HTML.
      .replace(/&#?\w+;/g, ' ')
      .replace(/\b\w+n['’]t\b|\bcannot\b/gi, 'not')
      // "v3" and "3.x" are the "3" of "3.0".
      .replace(/\bv(?=\d)|(?<=\d)\.x\b/gi, '')
      .match(/[\p{L}\p{N}_]+/gu) ?? [];
  const runsOf = (words: string[], length: number): string[][] =>
    words.slice(length - 1).map((_, i) => words.slice(i, i + length));
  const asSynonym = (words: string[]): string => `+${words.join(' ').replace(/\b(non|without)\b/gi, 'no')}`;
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
  const classes = words.filter((word) => /.error$/i.test(word)).map((name) => `#${name}`);
  const keywords = words.filter((word) => !stopWords.includes(word.toLowerCase()));
  const pairs = runsOf(keywords, 2).map((pair) => `&${pair.join(' ')}`);
  if (field === 'words') return words;
  if (field === 'heading') return heading;
  if (field === 'codes') return codes;
  if (field === 'errorClass') return classes;
  if (field === 'pairs') return pairs;
  if (field === 'synonyms') return text.split('\n').map(wordsOf).map(asSynonym);
  if (field === 'messages') return text.split('\n').flatMap(phrasesOf);

  // VitePress has no hook for a search, and `search-enter.ts` needs one.
  dispatchEvent(new CustomEvent('searched', { detail: text }));
  const synonyms = [1, 2, 3, 4].flatMap((length) => runsOf(words, length)).map(asSynonym);
  // A few words are a topic and not a pasted error, even if messages contain them, as with "read write lock".
  const phrases = words.length > 4 ? phrasesOf(text) : [];
  return [...new Set([...keywords, ...heading, ...codes, ...classes, ...pairs, ...synonyms, ...phrases])];
}
