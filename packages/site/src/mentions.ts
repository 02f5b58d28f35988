/** Collects what the pages say where they link to each other, for the search to index with the target. */
import { basename } from 'node:path';
import { resolveLink } from './links.ts';

const LINK = /\[([^\]]+)\]\(([^)\s]+)\)/g;
const CODE_BLOCK = /^ *```.*?^ *```/gms;
const SENTENCE_END = /\n|(?<=[.?]\**) (?=[A-Z`[*])/;

export interface Mention {
  /** The text of the link. */
  readonly text: string;
  /** The sentence, list item or table row around it. */
  readonly sentence: string;
}

/** By the target's address on the site, such as `/docs/start/locks.html#timeouts` or `/docs/api/`. */
export function readMentions(pages: ReadonlyMap<string, string>): Record<string, Mention[]> {
  const targets = { pages: [...pages.keys()], repository: undefined };
  const mentions = new Map<string, Mention[]>();
  for (const [file, markdown] of pages)
    for (const sentence of markdown.replace(CODE_BLOCK, '').split(SENTENCE_END))
      for (const [, text = '', link = ''] of sentence.matchAll(LINK)) {
        const address = resolveLink(link.startsWith('#') ? basename(file) + link : link, file, targets);
        if (!address?.startsWith('/')) continue;
        mentions
          .getOrInsert(address.replace('/index.html', '/'), [])
          .push({ text, sentence: sentence.replace(LINK, '$1') });
      }
  return Object.fromEntries(mentions);
}
