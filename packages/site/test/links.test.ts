import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { deadLinks } from '../src/dead-links.ts';
import { repositoryUrl, resolveLink } from '../src/links.ts';
import { manualSidebar } from '../src/navigation.ts';
import { readPages } from '../src/pages.ts';
import { ROOT } from '../src/tools.ts';

const repository = 'https://github.com/owner/name';

test('the sidebar lists every page of the manual, and every example', () => {
  const pages = readPages(ROOT);
  const sidebar = manualSidebar(pages, { pages: [...pages.keys()], repository });
  const links = sidebar.flatMap(({ items }) => items.map(({ link }) => link));
  const expected = [...pages.keys()].filter((file) =>
    /^(docs|examples)\/(?!api|decisions)\w+\/(?!README)/.test(file),
  );
  expect(expected.filter((file) => !links.includes(`/${file.replace(/md$/, 'html')}`))).toEqual([]);
});

test('the sidebar opens with the pages that a newcomer needs, and collapses the rest', () => {
  const pages = readPages(ROOT);
  const sidebar = manualSidebar(pages, { pages: [...pages.keys()], repository });
  const shown = sidebar
    .filter(({ collapsed }) => !collapsed)
    .map(({ items }) => items.map(({ text }) => text));
  expect(shown).toEqual([
    [
      'Installing',
      'Which one do I need?',
      'Locks',
      'Semaphores',
      'Choosing timeouts',
      'Before production',
      'Common questions',
    ],
  ]);
});

test.each([
  ['a.md#b', '/docs/a.html#b'],
  ['../README.md', '/index.html'],
  ['more/', '/docs/more/index.html'],
  ['../scripts/a.mjs', `${repository}/blob/HEAD/scripts/a.mjs`],
  ['https://example.com/a.md', 'https://example.com/a.md'],
])('resolves %s to %s', (link, url) => {
  const pages = ['README.md', 'docs/a.md', 'docs/more/README.md'];
  expect(resolveLink(link, 'docs/x.md', { pages, repository })).toBe(url);
});

test('reads the repository URL from package.json', () => {
  expect(repositoryUrl({ url: `git+${repository}.git` }, {})).toBe(repository);
  expect(repositoryUrl('github:owner/name', {})).toBe(repository);
});

test('the link check reports missing files, missing anchors and links outside the base path', () => {
  const directory = temporaryFolder();
  const dead = ['gone.html', '#gone', '/else/index.html'];
  const links = ['/base/#top', 'index.html', ...dead].map((link) => `<a href="${link}"></a>`);
  writeFileSync(join(directory, 'index.html'), `<h1 id="top"></h1>${links.join('')}`);
  expect(deadLinks(directory, '/base/')).toEqual(dead.map((link) => `index.html: ${link}`));
});

test('npm ci does not install the site tools', () => {
  expect(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).not.toMatch(/node_modules\/vitepress"/);
});

test('the index of the examples lists every page of examples/recipes', () => {
  const pages = readPages(ROOT);
  const examples = [...pages.keys()].flatMap((file) => /^examples\/(recipes\/.*)/.exec(file)?.[1] ?? []);
  expect(examples).toContain('recipes/spread-shards.md');
  expect(examples.filter((file) => !pages.get('examples/README.md')?.includes(`](${file})`))).toEqual([]);
});
