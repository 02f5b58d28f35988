/** VitePress's default theme, with diagrams, a page for unknown addresses, and repairs to its search dialog. */
/// <reference lib="dom" />
import { inBrowser, type Theme } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h } from 'vue';
import { keepFocus } from './focus.ts';
import { dropMalformedAnchor } from './link-target.ts';
import { MermaidDiagram } from './mermaid-diagram.ts';
import { NotFound } from './not-found.ts';
import { deferEarlyEnter } from './search-enter.ts';

export default {
  extends: DefaultTheme,
  Layout: () => h(DefaultTheme.Layout, null, { 'not-found': () => h(NotFound) }),
  enhanceApp({ app, router }) {
    app.component('MermaidDiagram', MermaidDiagram);
    if (!inBrowser) return;
    dropMalformedAnchor();
    addEventListener('popstate', dropMalformedAnchor);
    keepFocus(router);
    deferEarlyEnter();
    // The search box would cut a pasted error off after 64 characters.
    addEventListener('focusin', () =>
      document.getElementById('localsearch-input')?.removeAttribute('maxlength'),
    );
  },
} satisfies Theme;
