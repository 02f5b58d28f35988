/** The site as readers get it: built with one step of the lab, opened from a folder on the disk, and every link followed. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { complaintsOf, hasBrowser, startBrowser } from '../../testkit/src/browser.ts';
import { deadLinks } from '../src/dead-links.ts';
import { addressOf, repositoryOf } from '../src/links.ts';
import { commentHtml, markdownPage } from '../src/markdown.ts';

/** With the widest tables, pictures, drawings and signatures. */
const PAGES = [
  'index',
  'docs/benchmarks',
  'docs/cli',
  'docs/ui',
  'api/index',
  'lab/index',
  'CONTRIBUTING',
].map((name) => `${name}.html`);
const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const DOCS = fileURLToPath(new URL('../../../docs/', import.meta.url));
/** A name that has to be encoded in an address. */
const folder = join(mkdtempSync(join(tmpdir(), 'holdfast-site-')), 'a folder');

const build = () => promisify(execFile)(process.execPath, [MAIN, '--out', folder, '--steps', '0']);

beforeAll(build);
afterAll(() => rmSync(join(folder, '..'), { recursive: true }));

test('no link is dead, and one that is would be found', () => {
  expect(deadLinks(folder)).toEqual([]);
  const extra = join(folder, 'extra.html');
  writeFileSync(
    extra,
    '<a href="docs/locks.html#options">1</a><a href="docs/locks.html#none">2</a><img src="no.png">',
  );
  expect(deadLinks(folder)).toEqual(['extra.html: docs/locks.html#none', 'extra.html: no.png']);
  rmSync(extra);
});

test('every page of docs/ has its place in the order', () => {
  const order = readFileSync(join(DOCS, 'README.md'), 'utf8');
  const pages = readdirSync(DOCS).filter((name) => name.endsWith('.md') && name !== 'README.md');
  expect(pages.filter((name) => !order.includes(`](${name})`))).toEqual([]);
});

test('the reference has what is exported and public, with its doc comment', () => {
  const reference = readFileSync(join(folder, 'api/index.html'), 'utf8');
  for (const id of ['Holdfast.lock', 'Holdfast.semaphore', 'LeaseOptions.ttlMs', 'AcquireTimeoutError'])
    expect(reference).toContain(`id="${id}"`);
  expect(reference).toContain('How long the server keeps a lease that is not renewed');
  expect(reference).not.toMatch(/@internal|#private/);
  expect(existsSync(join(folder, 'api/nestjs.html'))).toBe(true);
});

test('a folder that is in use is not overwritten', async () => {
  await expect(build()).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('is not empty') });
});

describe('links out of the site', () => {
  const onSite = new Map([['docs/locks.md', 'docs/locks.html']]);
  test('lead to the repository, as package.json names it', () => {
    const repository = repositoryOf({ url: 'git+https://github.com/owner/name.git' }, {});
    expect(repository).toBe('https://github.com/owner/name');
    expect(repositoryOf('github:owner/name', {})).toBe(repository);
    const address = addressOf('../scripts/a.mjs', 'docs/x.md', { onSite, repository });
    expect(address).toBe('https://github.com/owner/name/blob/HEAD/scripts/a.mjs');
  });
  test('are marked while nobody knows where that is', () => {
    const { html } = markdownPage('docs/x.md', '[a](../a.mjs) [b](locks.md#c)', {
      onSite,
      repository: undefined,
    });
    expect(html).toContain('<span class="in-repository" title="a file of the repository">a</span>');
    expect(html).toContain('<a href="locks.html#c">b</a>');
  });
});

test('markup in a doc comment is text', () => {
  expect(commentHtml('<img src=x onerror=alert(1)> `a<b>`')).not.toMatch(/<img|<b>/);
});

describe.skipIf(!hasBrowser('the documentation'))('in a browser', { tags: ['extended'] }, () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterAll(() => browser?.close());

  async function open(path: string, width: number, colorScheme: 'light' | 'dark') {
    const tab = await browser.newPage({ viewport: { width, height: 800 }, colorScheme });
    const said = complaintsOf(tab);
    await go(tab, path);
    return { tab, said };
  }
  const go = (tab: Page, path: string) => tab.goto(pathToFileURL(join(folder, path)).href);

  test('on a phone nothing sticks out or complains, and dark is dark', async () => {
    const { tab, said } = await open('index.html', 390, 'dark');
    const wide: string[] = [];
    for (const page of PAGES) {
      await go(tab, page);
      if ((await tab.evaluate<number>('document.documentElement.scrollWidth')) > 390) wide.push(page);
    }
    expect(wide).toEqual([]);
    expect(said).toEqual([]);
    expect(await tab.evaluate('getComputedStyle(document.body).backgroundColor')).toBe('rgb(20, 24, 28)');
    await tab.close();
  });

  test('in the lab a reader sells one ticket twice by choosing who is next, and takes it back', async () => {
    const { tab } = await open('lab/play.html', 390, 'light');
    const choose = (who: string) => tab.locator('summary:visible', { hasText: who }).last().click();
    // Both read that one ticket is left before anybody takes it.
    await choose('A');
    await choose('B');
    await choose('A');
    await tab.locator('.end.why:visible').waitFor();
    expect(await tab.locator('.keys:visible').last().textContent()).toContain('stock');
    await tab.locator('summary:visible').first().click();
    await tab.locator('.end:visible').waitFor({ state: 'detached' });
    expect(await tab.locator('summary:visible').count()).toBe(2);
    await tab.close();
  });

  test('the search finds a heading of another page and leads there; what is typed stays text', async () => {
    const { tab, said } = await open('docs/semaphores.html', 1280, 'light');
    const search = tab.getByRole('searchbox');
    await search.fill('<img src=x onerror=alert(1)>zzz');
    await tab.getByText('Nothing has “<img').waitFor();
    await search.fill('fake timers');
    await tab.locator('.found a', { hasText: 'Locks' }).first().click();
    await tab.waitForURL(/docs\/locks\.html#with-fake-timers$/);
    expect(await tab.locator('nav [aria-current]').textContent()).toBe('Locks');
    expect(said).toEqual([]);
    await tab.close();
  });
});
