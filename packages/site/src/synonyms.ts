/** Reads synonyms.md, which has the words that readers search for but the manual does not use. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type LinkTargets, resolveLink } from './links.ts';

const FILE = 'packages/site/synonyms.md';
const ENTRY = /^- \[.+?\]\((.+?)\): (.+)/;
const WORD_ENTRY = /^- `(\w+)`: (.+)/;

const linesOf = (root: string): string[] => readFileSync(join(root, FILE), 'utf8').match(/^- .*/gm) ?? [];

/** The synonyms by their address on the site, such as `/docs/start/locks.html` or `/docs/api/#entries`. */
export function readSynonyms(root: string, targets: LinkTargets): Record<string, string[]> {
  const synonyms = new Map<string, string[]>();
  for (const line of linesOf(root).filter((one) => !WORD_ENTRY.test(one))) {
    const [, link = '', list] = ENTRY.exec(line) ?? [];
    const address = resolveLink(link, FILE, targets);
    if (!list || !address?.startsWith('/'))
      throw new Error(`${FILE}: expected a link to a page of the site, a colon and synonyms: ${line}`);
    synonyms.getOrInsert(address.replace('/index.html', '/'), []).push(...list.split(', '));
  }
  return Object.fromEntries(synonyms);
}

/** The alternatives by the word that the manual's headings use, such as `twice`. */
export function readAlternatives(root: string): Record<string, string[]> {
  const alternatives = new Map<string, string[]>();
  for (const line of linesOf(root)) {
    const [, word, list] = WORD_ENTRY.exec(line) ?? [];
    if (word && list) alternatives.getOrInsert(word, []).push(...list.split(', '));
  }
  return Object.fromEntries(alternatives);
}
