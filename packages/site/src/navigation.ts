/**
 * The sidebar comes from docs/README.md: a group per heading, and an item per list entry or table row that
 * starts with a link. The groups of third-level headings start collapsed, so that the first pages stand out.
 */
import { type LinkTargets, resolveLink } from './links.ts';

export interface NavItem {
  readonly text: string;
  readonly link: string;
}

export interface NavGroup {
  readonly text: string;
  readonly items: NavItem[];
  readonly collapsed?: boolean;
}

export function readSidebar(index: string, targets: LinkTargets, file: string): NavGroup[] {
  return index
    .split(/^(?=###? )/m)
    .slice(1)
    .map((section) => ({
      text: label(/^#+ (.*)/.exec(section)?.[1] ?? ''),
      ...(section.startsWith('###') && { collapsed: true }),
      items: [...section.matchAll(/^[-*|] \[(.+?)\]\((.+?)\)/gm)].flatMap(([, text = '', href = '']) => {
        const link = resolveLink(href, file, targets);
        return link ? [{ text: label(text), link }] : [];
      }),
    }))
    .filter(({ items }) => items.length > 0);
}

/** The recipes have an index of their own, whose entries join their group. */
export function manualSidebar(pages: ReadonlyMap<string, string>, targets: LinkTargets): NavGroup[] {
  const groupsOf = (file: string) => readSidebar(pages.get(file) ?? '', targets, file);
  const recipes = groupsOf('docs/recipes/README.md').flatMap(({ items }) => items);
  return groupsOf('docs/README.md').map((group) =>
    group.text === 'Recipes' ? { ...group, items: [...group.items, ...recipes] } : group,
  );
}

/** VitePress renders labels as HTML. */
const label = (markdown: string): string => markdown.replaceAll('`', '').replaceAll('<', '&lt;');
