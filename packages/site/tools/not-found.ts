/** The page for an unknown address. It offers the search, and any page that has the same file name. */
/// <reference lib="dom" />
import { type DefaultTheme, useData, useRoute, withBase } from 'vitepress';
import { VPButton } from 'vitepress/theme';
import { defineComponent, h } from 'vue';

const fileOf = (path: string): string => path.slice(path.lastIndexOf('/'));
const openSearch = (): void => document.querySelector<HTMLElement>('#local-search button')?.click();

export const NotFound = defineComponent(() => {
  const { theme } = useData<{ sidebar: DefaultTheme.SidebarItem[] }>();
  const route = useRoute();
  const namesakes = () =>
    theme.value.sidebar
      .flatMap(({ items = [] }) => items)
      .filter(({ link = '' }) => fileOf(link) === fileOf(route.path));
  const linkTo = ({ link = '', text }: DefaultTheme.SidebarItem) =>
    h('a', { href: withBase(link), innerHTML: text });

  return () =>
    h('main', { class: 'vp-doc not-found' }, [
      h('h1', 'Page not found'),
      ...namesakes().map((page) => h('p', ['It may have moved to ', linkTo(page), '.'])),
      h('p', h(VPButton, { text: 'Search the manual', onClick: openSearch })),
      h('p', ['Or see ', linkTo({ link: '/docs/', text: 'all pages' }), '.']),
    ]);
});
