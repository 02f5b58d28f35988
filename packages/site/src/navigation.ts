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

/** The recipes and the examples have indexes of their own, which supply the entries of their groups. */
export function manualSidebar(pages: ReadonlyMap<string, string>, targets: LinkTargets): NavGroup[] {
  const groupsOf = (file: string) => readSidebar(pages.get(file) ?? '', targets, file);
  const itemsOf = (file: string) => groupsOf(file).flatMap(({ items }) => items);
  return groupsOf('docs/README.md').flatMap((group) => {
    if (group.text !== 'Recipes') return group;
    const indexIn = (folder: string) => group.items.filter(({ link }) => link.startsWith(folder));
    return [
      { ...group, items: [...indexIn('/docs/'), ...itemsOf('docs/recipes/README.md')] },
      { ...group, text: 'Examples', items: [...indexIn('/examples/'), ...itemsOf('examples/README.md')] },
    ];
  });
}

/** VitePress renders labels as HTML. */
const label = (markdown: string): string => markdown.replaceAll('`', '').replaceAll('<', '&lt;');
