/** How the dashboard matches what a user has typed. The page and its server share these pure functions. */

/** The letters that Unicode does not split into a plain letter and an accent. */
const PLAIN_LETTERS: Readonly<Record<string, string>> = {
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ħ: 'h',
  ı: 'i',
  ß: 'ss',
  ς: 'σ',
};

/** Removes case and accents. */
export function fold(text: string): string {
  return text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/\p{M}/gu, '')
    .replace(/[øłđħıßς]/g, (letter) => PLAIN_LETTERS[letter] ?? letter);
}

/** The words of a search. A match contains all of them. */
export function wordsOf(search: string): string[] {
  return fold(search).split(/\s+/).filter(Boolean);
}

interface Process {
  readonly clientId: string;
  readonly host?: string | undefined;
  readonly pid?: number | undefined;
  readonly label?: string | undefined;
}

/** What a search finds a process by: the same text as the page shows for it. */
export function searchTextOf({ clientId, host, pid, label = '' }: Process): string {
  return fold(`${label} (${host === undefined ? clientId : `${host}/${pid}`})`);
}
