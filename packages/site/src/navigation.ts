/**
 * The sidebar comes from docs/README.md: a group per heading, and an item per list entry or table row that
 * starts with a link.
 */
import { type LinkTargets, resolveLink } from './links.ts';

export interface NavItem {
  readonly text: string;
  readonly link: string;
}

export interface NavGroup {
  readonly text: string;
  readonly items: NavItem[];
}

export function readSidebar(index: string, targets: LinkTargets, file = 'docs/README.md'): NavGroup[] {
  return index
    .split(/^## /m)
    .slice(1)
    .map((section) => ({
      text: label(section.split('\n', 1)[0] ?? ''),
      items: [...section.matchAll(/^[-*|] \[(.+?)\]\((.+?)\)/gm)].flatMap(([, text = '', href = '']) => {
        const link = resolveLink(href, file, targets);
        return link ? [{ text: label(text), link }] : [];
      }),
    }));
}

/** VitePress renders labels as HTML. */
const label = (markdown: string): string => markdown.replaceAll('`', '').replaceAll('<', '&lt;');
