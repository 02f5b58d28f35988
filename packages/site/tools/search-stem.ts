/**
 * Removes the common English endings, so that "expire", "expires", "expired" and "expiring" are one term.
 *
 * VitePress sends this function to the browser as text, so it must be self-contained.
 */
export function stem(word: string, { onlyPlural = false } = {}): string {
  // A phrase or a whole heading has to match exactly.
  if (/^[=~]/.test(word)) return word.toLowerCase();
  const singular = word.toLowerCase().replace(/(?<=\w{2}[^s])s$/, '');
  // Codes such as HOLDFAST_CLOSED, and Redis's errors MOVED and LOADING, must not turn into ordinary words.
  if (onlyPlural || /[^a-z]|^(moved|loading)$/.test(singular)) return singular;
  return singular
    .replace(/(?<=\w{2})ied?$/, 'y')
    .replace(/(?<=[aeiouy].*)(?<=\w{3})(?:([bdgmnprt])(?<=\1\1))?(?:ing|ed)$|(?<=\w{3})e$/, '');
}
