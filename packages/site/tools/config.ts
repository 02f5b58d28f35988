/** The VitePress configuration. src/build.ts supplies the parts that depend on the pages. */
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import type { SiteData } from '../src/build.ts';
import {
  anchorCodes,
  anchorOptions,
  githubMarkdown,
  labelCells,
  mermaidDiagrams,
  rewriteLinks,
  siteOnlyText,
  unbrokenFigures,
} from './markdown.ts';
import { search } from './search.ts';
import { STYLE } from './style.ts';

export function siteConfig(data: SiteData) {
  const { version, base, outDir, sidebar, lab, targets } = data;
  return defineConfig({
    title: 'Holdfast',
    description: 'Distributed locks and semaphores for Node.js on Redis and Valkey',
    base,
    outDir,
    head: [
      ['link', { rel: 'icon', href: 'data:,' }],
      ['style', {}, STYLE],
    ],
    // No theme switch, since the charts and the lab follow the system's colour scheme.
    appearance: 'force-auto',
    // src/dead-links.ts checks the output instead, including anchors and the lab's pages.
    ignoreDeadLinks: true,
    markdown: {
      anchor: { slugify: (heading) => slug(heading) },
      // The comments of the default dark theme are too faint.
      theme: { light: 'github-light', dark: 'github-dark-default' },
      attrs: { disable: true },
      config(md) {
        githubMarkdown(md);
        rewriteLinks(md, targets);
        labelCells(md);
        unbrokenFigures(md);
        anchorCodes(md);
        anchorOptions(md);
        mermaidDiagrams(md);
        siteOnlyText(md);
      },
    },
    themeConfig: {
      siteTitle: `Holdfast ${version}`,
      sidebar,
      nav: [
        { text: 'API', link: '/docs/api/' },
        // The target keeps the router away from pages that VitePress did not build.
        { text: 'Lab', items: lab.map((item) => ({ ...item, target: '_self' })) },
      ],
      outline: [2, 3],
      search: search(data),
    },
    vite: { build: { chunkSizeWarningLimit: 2000 } },
  });
}
