/**
 * Removes the common English endings, so that "expire", "expires", "expired" and "expiring" are one term.
 * In a term of several words, each loses its ending.
 *
 * VitePress sends this function to the browser as text, so it must be self-contained.
 */
export function stem(word: string, { onlyPlural = false } = {}): string {
  // A heading, a code or a phrase has to match exactly.
  if (/^[=#~]/.test(word)) return word.toLowerCase();
  return word.toLowerCase().replace(/[^ ]+/g, (one) => {
    const singular = one.replace(/(?<=\w{2}[^s])s$/, '');
    // An identifier such as HOLDFAST_CLOSED has no English ending.
    if (onlyPlural || /[\d_]/.test(singular)) return singular;
    return singular
      .replace(/(?<=\w{2})ied?$/, 'y')
      .replace(/(?<=[aeiouy].*)(?<=\w{3})(?:([bdgmnprt])(?<=\1\1))?(?:ing|ed)$|(?<=\w{3})e$/, '');
  });
}
