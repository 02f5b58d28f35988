/**
 * Splits a text into the terms to index or to search for. The field `heading` has its whole text as one term
 * (`=a b`), and `messages` has each run of three words (`~a b c`). A query has both kinds besides its words.
 *
 * VitePress sends this function to the browser as text, so it must be self-contained.
 */
export function tokenize(text: string, field?: string): string[] {
  const wordsOf = (part: string): string[] =>
    part
      // Indexed text is HTML.
      .replace(/&#?\w+;/g, ' ')
      .replace(/\b\w+n['’]t\b|\bcannot\b/gi, 'not')
      .match(/[\p{L}\p{N}_]+/gu) ?? [];
  const phrasesOf = (line: string): string[] =>
    wordsOf(line.replace(/\d[\d\W]*/g, '0 '))
      .map((_, i, all) => `~${all.slice(i, i + 3).join(' ')}`)
      .slice(0, -2);

  const words = wordsOf(text);
  const whole = `=${words.join(' ')}`;
  if (field === 'heading') return words.length > 0 ? [whole] : [];
  if (field === 'messages') return text.split('\n').flatMap(phrasesOf);
  if (field) return words;

  const stopWords = `a about after all am an and any are at be been but by can could did do does for from get
    gets getting had has have how i if in into is it its me my of on or our should so that the their there this
    to us was we were what when where whether which while why will with would you your`.split(/\s+/);
  const meaningful = words.filter((word) => !stopWords.includes(word.toLowerCase()));
  // A code, such as NOAUTH, says more about a pasted error than its other words. A repeated term counts more.
  const codes = words.filter((word) => /^[A-Z_]{5,}$/.test(word)).flatMap((word) => Array(20).fill(word));
  // A few words are a topic and not a pasted error, even if messages contain them, as with "read write lock".
  const phrases = words.length > 4 ? phrasesOf(text) : [];
  return [...new Set([whole, ...phrases, ...meaningful]), ...codes];
}
