/** The VitePress configuration. src/build.ts supplies the parts that depend on the pages. */
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import type { SiteData } from '../src/build.ts';
import { githubMarkdown, rewriteLinks } from './markdown.ts';

/** TypeDoc uses h5 for members and h6 for their sections, which the theme renders alike. */
const API_STYLE = `
  #app h5 { margin-top: 32px; color: var(--vp-c-brand-1); font-family: var(--vp-font-family-mono) }
  #app h6 { margin-top: 12px; color: var(--vp-c-text-2); font-size: 13px }`;

export function siteConfig({ base, outDir, sidebar, lab, targets }: SiteData) {
  return defineConfig({
    title: 'Holdfast',
    description: 'Distributed locks and semaphores for Node.js on Redis and Valkey',
    base,
    outDir,
    head: [
      ['link', { rel: 'icon', href: 'data:,' }],
      ['style', {}, API_STYLE],
    ],
    // No theme switch, since the charts and the lab follow the system's colour scheme.
    appearance: 'force-auto',
    // src/dead-links.ts checks the output instead, including anchors and the lab's pages.
    ignoreDeadLinks: true,
    markdown: {
      anchor: { slugify: (heading) => slug(heading) },
      attrs: { disable: true },
      config(md) {
        githubMarkdown(md);
        rewriteLinks(md, targets);
      },
    },
    themeConfig: {
      sidebar,
      nav: [
        { text: 'API', link: '/api/' },
        // The target keeps the router away from pages that VitePress did not build.
        { text: 'Lab', items: lab.map((item) => ({ ...item, target: '_self' })) },
      ],
      outline: [2, 3],
      search: { provider: 'local' },
    },
    vite: { build: { chunkSizeWarningLimit: 2000 } },
  });
}
