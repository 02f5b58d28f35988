// @module-tag nightly
/** Builds the site with one lab step, under a base path as on GitHub Pages. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect, promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { hasBrowser, startBrowser } from '../../testkit/src/browser.ts';
import { downloadEnv, temporaryFolder } from '../../testkit/src/index.ts';
import { buildSite } from '../src/build.ts';
import { deadLinks } from '../src/dead-links.ts';
import { readPages } from '../src/pages.ts';
import { serveSite } from '../src/serve.ts';
import { readSynonyms } from '../src/synonyms.ts';
import { ROOT, TOOLS } from '../src/tools.ts';
import { firstErrors, realErrors } from './real-errors.ts';
import { SEARCHES } from './searches.ts';

const BASE = '/holdfast/';
const BUILD_TIMEOUT_MS = 600_000;
const HEADING = /<h[23] id="([^"]+)"[^>]*>(.*?) ?<a class="header-anchor"/g;
const directory = temporaryFolder();
const outDir = join(directory, 'with space');

const run = (script: string, ...args: string[]) =>
  promisify(execFile)(process.execPath, [join(ROOT, script), ...args], { env: downloadEnv() });
const build = () => run('packages/site/dist/main.js', '--out', outDir, '--base', BASE, '--steps', '0');

/** The first group of each match of `name`, within the parts of a page of docs/ that match `part`. */
function namesIn(page: string, part: RegExp, name: RegExp): string[] {
  const parts = readFileSync(join(ROOT, 'docs', page), 'utf8').match(part) ?? [];
  return [...parts.join('\n').matchAll(name)].flatMap((match) => match[1] ?? []);
}
const optionRows = (page: string) => namesIn(page, /^\| option \|.*(\n\|.*)+/gm, /^\| \W*(\w+)[`(]/gm);
const optionProperties = (page: string) =>
  namesIn(page, /^## (\w+Options|Settings)$(\n(?!#).*)+/gm, /^- \*\*`(\w+)/gm);

/** The headings of a built page, so that no test depends on their wording. */
function headingsOf(page: string): { id: string; title: string }[] {
  const html = readFileSync(join(outDir, `${page}.html`), 'utf8');
  return [...html.matchAll(HEADING)].map(([, id = '', title = '']) => ({
    id,
    title: title.replace(/<[^>]*>|&#?\w+;/g, ''),
  }));
}

/** The last heading of a built page that is long enough for a search to single it out. */
function lastHeadingOf(page: string): { id: string; title: string } {
  const heading = headingsOf(page).findLast(({ title }) => title.split(' ').length > 2);
  if (!heading) throw new Error(`${page} has no heading of three words`);
  return heading;
}

beforeAll(build, BUILD_TIMEOUT_MS);

test('has no dead links', () => {
  expect(deadLinks(outDir, BASE)).toEqual([]);
});

test('the API reference has public members with their doc comments, and no internals', () => {
  const reference = readFileSync(join(outDir, 'docs/api/locks.html'), 'utf8');
  for (const id of ['lock', 'lockuse', 'leaserelease', 'leaseoptions'])
    expect(reference).toContain(`id="${id}"`);
  expect(reference).not.toMatch(/@internal|#private|holdOf|WeightedSemaphore/);
});

test('a warning has an anchor', () => {
  expect(readFileSync(join(outDir, 'docs/reference/errors.html'), 'utf8')).toContain('id="HOLDFAST_POLLING"');
});

test('refuses to overwrite a non-empty directory', async () => {
  await expect(build()).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('is not empty') });
});

test('the VitePress configuration passes the type check', async () => {
  await expect(run('node_modules/typescript/bin/tsc', '-p', TOOLS)).resolves.toMatchObject({ stdout: '' });
});

test('renders placeholders, braces and links without a target as text', {
  timeout: BUILD_TIMEOUT_MS,
}, async () => {
  const out = join(directory, 'text');
  const page = [
    '# Run <name>',
    '<key> is *first*',
    'a <b> and <script>, {{ 1 + 1 }} and {tag}',
    '`{{ .Values }}`',
    '```\n{{ fenced }}\n```',
    'see [the source](a.ts)',
  ].join('\n\n');
  const targets = { pages: ['README.md'], repository: undefined };
  await buildSite(new Map([['README.md', page]]), {
    version: '1.0.0',
    outDir: out,
    base: '/',
    sidebar: [],
    lab: [],
    targets,
    messages: {},
    synonyms: {},
    alternatives: {},
  });
  const html = readFileSync(join(out, 'index.html'), 'utf8');
  for (const text of [
    'Run &lt;name&gt;',
    '&lt;key&gt; is <em>first</em>',
    'a &lt;b&gt; and &lt;script&gt;, {{ 1 + 1 }} and {tag}',
    '<code>{{ .Values }}</code>',
    '{{ fenced }}',
    'see the source',
  ])
    expect(html).toContain(text);
});

describe.skipIf(!hasBrowser('the documentation'))('in a browser', { timeout: 180_000 }, () => {
  let browser: Browser;
  let site: Awaited<ReturnType<typeof serveSite>>;
  beforeAll(async () => {
    site = await serveSite(outDir, BASE);
    browser = await startBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await site?.close();
  });

  async function open(width: number, colorScheme: 'light' | 'dark', { hasTouch = false } = {}) {
    const tab = await browser.newPage({ viewport: { width, height: 800 }, colorScheme, hasTouch });
    onTestFinished(() => tab.close());
    const problems: string[] = [];
    tab.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
    tab.on('pageerror', (error) => problems.push(error.message));
    tab.on('request', (request) => request.url().startsWith(site.url) || problems.push(request.url()));
    async function visit(path: string): Promise<void> {
      await tab.goto(new URL(path, site.url).href);
      // Buttons work only after hydration.
      await tab.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
    }
    await visit('');
    return { tab, problems, visit };
  }

  test('fits a phone in dark mode, without errors or external requests', async () => {
    const { tab, problems, visit } = await open(390, 'dark');
    const width = () => tab.evaluate('document.documentElement.scrollWidth');
    // The pages with the widest tables, images and signatures.
    for (const page of [
      'index',
      'docs/internals/benchmarks',
      'docs/tools/cli',
      'docs/api/holdfast',
      'CONTRIBUTING',
    ]) {
      await visit(`${page}.html`);
      expect(await width(), page).toBe(390);
    }
    expect(await tab.locator('html').getAttribute('class')).toContain('dark');
    expect(problems).toEqual([]);
    await tab.goto(`${site.url}lab/index.html`);
    expect(await width()).toBe(390);
  });

  test.each([
    [375, '.vp-doc table'],
    [1280, '.vp-doc table, .vp-doc div:not(.language-text) > pre'],
  ])('at %i px, "%s" needs no sideways scrolling', async (width, blocks) => {
    const { tab, visit } = await open(width, 'light');
    const cutOff = `[...document.querySelectorAll('${blocks}')]
      .filter((block) => block.scrollWidth > block.clientWidth)
      .map((block) => block.textContent.slice(0, 60))`;
    for (const page of [
      'index',
      'docs/start/locks',
      'docs/reference/options',
      'docs/reference/errors',
      'docs/guides/scheduled-jobs',
      'docs/internals/benchmarks',
      'packages/bench/results/index',
    ]) {
      await visit(`${page}.html`);
      expect(await tab.evaluate(cutOff), page).toEqual([]);
    }
  });

  test("at 1280 px, an error's or warning's code leaves two thirds of its table to the text", async () => {
    const { tab, visit } = await open(1280, 'light');
    await visit('docs/reference/errors.html');
    for (const code of ['HOLDFAST_CLOSED', 'HOLDFAST_POLLING']) {
      const row = tab.locator(`#${code}`);
      const [cell, whole] = [await row.locator('td').first().boundingBox(), await row.boundingBox()];
      expect.soft(Number(cell?.width) / Number(whole?.width), code).toBeLessThan(1 / 3);
      expect(await row.locator('code').first().innerText()).toBe(code);
    }
  });

  test.each([768, 1024, 1280, 1440, 1920])('80 columns of code do not wrap at %i px', async (width) => {
    const { tab, visit } = await open(width, 'light');
    await visit('docs/start/locks.html');
    const rowsOf = (columns: number) =>
      tab.evaluate(`{
        const line = document.querySelector('.vp-doc pre .line');
        line.textContent = 'x'.repeat(${columns});
        line.getClientRects().length;
      }`);
    expect(await rowsOf(80)).toBe(1);
    expect(await rowsOf(200)).toBeGreaterThan(1);
  });

  test('on a phone, a table cell shows the name of its column', async () => {
    const { tab, visit } = await open(375, 'light');
    await visit('docs/reference/options.html');
    const label = `getComputedStyle(document.querySelector('td:nth-child(2)'), '::before').content`;
    expect(await tab.evaluate(label)).toContain('default');
  });

  test('on a phone, code scrolls instead of wrapping', async () => {
    const { tab } = await open(375, 'light');
    const wrapped = `[...document.querySelectorAll('.vp-doc pre .line')]
      .filter((line) => new Set([...line.getClientRects()].map(({ top }) => top)).size > 1)
      .map((line) => line.textContent)`;
    expect(await tab.evaluate(wrapped)).toEqual([]);
    const scrolled = `[...document.querySelectorAll('.vp-doc pre')].some((pre) => {
      pre.scrollLeft = 50;
      return pre.scrollLeft > 0;
    })`;
    expect(await tab.evaluate(scrolled)).toBe(true);
  });

  test('on a phone, the first code of the home page needs no scrolling', async () => {
    const { tab } = await open(390, 'light');
    const code = tab.locator('.vp-doc pre').first();
    expect(await code.evaluate((pre) => pre.scrollWidth - pre.clientWidth)).toBe(0);
  });

  test("on a phone, the diagram of a lease's life needs no scrolling", async () => {
    const { tab, visit } = await open(390, 'light');
    await visit('docs/start/timeouts.html');
    const diagram = tab.locator('.vp-doc pre', { hasText: 'expiry' });
    expect(await diagram.evaluate((pre) => pre.scrollWidth - pre.clientWidth)).toBe(0);
  });

  test("on a desktop, the home page's figures do not wrap, and its picture is legible", async () => {
    const { tab } = await open(1280, 'light');
    const linesOfFigures = `[...document.querySelectorAll('.vp-doc td')]
      .filter((cell) => /^[\\d.,]+\\sms$/.test(cell.textContent))
      .map((cell) => {
        const range = document.createRange();
        range.selectNodeContents(cell);
        return range.getClientRects().length;
      })`;
    expect(new Set(await tab.evaluate<number[]>(linesOfFigures))).toEqual(new Set([1]));
    const picture = `document.querySelector('.vp-doc img')`;
    await tab.waitForFunction(`${picture}.naturalWidth > 0`);
    expect(await tab.evaluate(`${picture}.width / ${picture}.naturalWidth`)).toBeGreaterThan(0.85);
  });

  test('on a phone, the heading of a group of rows has no column name', async () => {
    const { tab, visit } = await open(375, 'light');
    await visit('docs/stack/platforms.html');
    const labelOf = (name: RegExp) => tab.getByRole('cell', { name }).first().getAttribute('data-label');
    expect(await labelOf(/^Servers$/)).toBeNull();
    expect(await labelOf(/Valkey/)).toBe('platform');
  });

  test.each(['index', 'docs/guides/fencing', 'docs/start/concepts', 'docs/guides/several-locks'])(
    'the diagram of %s is legible on a phone, has a description, and follows the colour scheme',
    async (page) => {
      const { tab, problems, visit } = await open(390, 'light');
      await visit(`${page}.html`);
      expect(await tab.locator('.diagram svg > desc').textContent()).toMatch(/\w+ \w+/);
      const svg = `document.querySelector('.diagram svg')`;
      // Mermaid's text has 16 px before the diagram is scaled to fit.
      expect(await tab.evaluate(`16 * ${svg}.getScreenCTM().a`)).toBeGreaterThan(12);
      expect(await tab.evaluate('document.documentElement.scrollWidth')).toBe(390);
      const textColor = `getComputedStyle(${svg}).fill`;
      const light = await tab.evaluate(textColor);
      await tab.emulateMedia({ colorScheme: 'dark' });
      await tab.waitForFunction(`${textColor} !== '${light}'`);
      expect(problems).toEqual([]);
    },
  );

  describe.each([1280, 390])('at %i px, a link lands on its heading below a diagram', (width) => {
    async function headingBelowDiagram(tab: Page, page: string): Promise<{ id: string; title: string }> {
      await tab.goto(`${site.url}${page}.html`);
      const heading = tab.locator('.diagram ~ h2').first();
      return { id: String(await heading.getAttribute('id')), title: await heading.innerText() };
    }

    async function expectLanded(tab: Page, id: string): Promise<void> {
      await tab.locator('.diagram svg').waitFor();
      const top = await tab.evaluate(`new Promise(requestAnimationFrame).then(
        () => document.getElementById('${id}').getBoundingClientRect().top,
      )`);
      expect(top).toBeGreaterThan(0);
      expect(top).toBeLessThan(160);
    }

    test.each(['docs/guides/fencing', 'docs/guides/several-locks', 'index'])(
      'from outside, to %s',
      async (page) => {
        const { tab, visit } = await open(width, 'light');
        const { id } = await headingBelowDiagram(tab, page);
        await tab.goto('about:blank');
        await visit(`${page}.html#${id}`);
        await expectLanded(tab, id);
      },
    );

    test('from another page, once Mermaid has been loaded', async () => {
      const { tab, visit } = await open(width, 'light');
      const { id, title } = await headingBelowDiagram(tab, 'docs/guides/fencing');
      await visit('');
      await tab.locator('.diagram svg').waitFor();
      await choose(tab, title, `#${id}`);
      await tab.locator(`#${id}`).waitFor();
      await expectLanded(tab, id);
    });
  });

  /** Searches with the keyboard alone, and opens the first result. */
  async function choose(tab: Page, query: string, hash: string): Promise<void> {
    await tab.keyboard.press('/');
    await tab.getByRole('searchbox').fill(query);
    await tab.locator(`a.result.selected[href$="${hash}"]`).waitFor();
    await tab.keyboard.press('Enter');
  }

  test.each(['docs/start/locks', 'docs/operations/troubleshooting'])(
    'after a search from %s, Tab continues at the result',
    async (page) => {
      const { tab, visit } = await open(1280, 'light');
      await visit(`${page}.html`);
      const { id, title } = lastHeadingOf('docs/operations/troubleshooting');
      await choose(tab, title, `#${id}`);
      await tab.locator(`#${id}:focus`).waitFor();
      await tab.keyboard.press('Tab');
      expect(await tab.locator(':focus').getAttribute('href')).toBe(`#${id}`);
    },
  );

  describe('Enter opens the first result of what has been typed, although the list', () => {
    /** Enters the query and presses Enter in one task, so that no search can run between them. */
    async function enterAtOnce(tab: Page, query: string): Promise<void> {
      await tab.getByRole('searchbox').evaluate((input, value) => {
        Object.assign(input, { value }).dispatchEvent(new Event('input', { bubbles: true }));
        input.dispatchEvent(Object.assign(new Event('keydown', { bubbles: true }), { key: 'Enter' }));
      }, query);
    }

    async function openedAnchor(tab: Page): Promise<string> {
      await tab.waitForURL(/#./);
      return new URL(tab.url()).hash;
    }

    test('still shows the previous search', async () => {
      const { tab } = await open(1280, 'light');
      await tab.keyboard.press('/');
      await tab.getByRole('searchbox').fill('webhook');
      await tab.locator('a.result.selected').waitFor();
      await enterAtOnce(tab, 'HOLDFAST_POLLING');
      expect(await openedAnchor(tab)).toBe('#HOLDFAST_POLLING');
    });

    test('is empty until the index has loaded', async () => {
      const { tab } = await open(1280, 'light');
      const entered = Promise.withResolvers<void>();
      await tab.route(/localSearchIndex/, (route) => entered.promise.then(() => route.continue()));
      await tab.keyboard.press('/');
      await enterAtOnce(tab, 'HOLDFAST_POLLING');
      entered.resolve();
      expect(await openedAnchor(tab)).toBe('#HOLDFAST_POLLING');
    });
  });

  test('a cancelled search returns the focus to where it was', async () => {
    const { tab } = await open(1280, 'light');
    const link = tab.locator('.vp-doc li a').first();
    await link.press('Tab');
    const next = await tab.evaluate('document.activeElement.outerHTML');
    await link.focus();
    await tab.keyboard.press('/');
    await tab.getByRole('searchbox').fill('lock');
    await tab.keyboard.press('Escape');
    await link.and(tab.locator(':focus')).waitFor();
    await tab.keyboard.press('Tab');
    expect(await tab.evaluate('document.activeElement.outerHTML')).toBe(next);
  });

  describe.each([
    [1280, 'light'],
    [1280, 'dark'],
    [390, 'light'],
    [390, 'dark'],
  ] as const)('at %i px in %s mode', (width, scheme) => {
    /** Presses a key repeatedly, and returns each element that was out of sight while it had the focus. */
    async function hiddenStops(tab: Page, key: string, count: number): Promise<string[]> {
      const hidden: string[] = [];
      for (let i = 0; i < count; i++) {
        await tab.keyboard.press(key);
        const text = await tab.evaluate<string | null>(`{
          const focused = document.activeElement;
          const isOnScreen = [...focused.getClientRects()].some(({ left, top, width, height }) =>
            focused.contains(document.elementFromPoint(left + width / 2, top + height / 2)),
          );
          // A table can be taller than the screen.
          isOnScreen || focused.matches('table') ? null : focused.outerHTML.slice(0, 120);
        }`);
        if (text !== null) hidden.push(text);
      }
      return hidden;
    }

    test('Shift+Tab does not put the focus under the top bar', async () => {
      const { tab, visit } = await open(width, scheme);
      await visit('docs/reference/errors.html');
      const links = tab.locator('.vp-doc a');
      await links.last().focus();
      expect(await hiddenStops(tab, 'Shift+Tab', (await links.count()) - 1)).toEqual([]);
    });

    test('Tab stops only at what is on the screen', async () => {
      const { tab, visit } = await open(width, scheme);
      await visit('docs/reference/errors.html');
      expect(await hiddenStops(tab, 'Tab', 30)).toEqual([]);
    });

    test('the keyboard reaches the sidebar, and goes back up in it', async () => {
      const { tab, visit } = await open(width, scheme);
      await visit('docs/reference/errors.html');
      await tab.setViewportSize({ width, height: 400 });
      const links = tab.locator('.VPSidebar a:visible');
      if (width === 390) await tab.getByRole('button', { name: 'Menu' }).press('Enter');
      await links.last().hover();
      await links.last().focus();
      expect(await hiddenStops(tab, 'Shift+Tab', (await links.count()) - 1)).toEqual([]);
    });

    test.each(['docs', 'docs?from=mail#top', '/holdfast'])('"%s" gets its final slash', async (path) => {
      const { tab, visit } = await open(width, scheme);
      await visit(path);
      expect(tab.url()).toBe(new URL(path.replace(/\w+/, '$&/'), site.url).href);
      await tab.locator('.VPDoc h1').waitFor();
    });

    test.each(['assets/', 'assets', '100%'])('"%s" gets the page for unknown addresses', async (path) => {
      const { tab } = await open(width, scheme);
      expect((await tab.goto(site.url + path))?.status()).toBe(404);
      await tab.getByRole('heading', { name: 'Page not found' }).waitFor();
    });

    test('an anchor with a stray percent sign is ignored', async () => {
      const { tab, problems, visit } = await open(width, scheme);
      await tab.goto('about:blank');
      await visit('#100%');
      await tab.locator('.diagram svg').waitFor();
      await tab.evaluate(`new Promise((resolve) => {
        addEventListener('hashchange', () => setTimeout(resolve));
        location.hash = '50%';
      })`);
      expect(problems).toEqual([]);
    });

    test("the benchmark's chart follows the colour scheme", async () => {
      const { tab, visit } = await open(width, scheme);
      await visit('docs/internals/benchmarks.html');
      const picture = await tab.locator('.vp-doc img[src$=".svg"]').first().screenshot();
      const brightness = await tab.evaluate<number>(`(async () => {
        const response = await fetch('data:image/png;base64,${picture.toString('base64')}');
        const context = new OffscreenCanvas(1, 1).getContext('2d');
        context.drawImage(await createImageBitmap(await response.blob()), -2, -2);
        return context.getImageData(0, 0, 1, 1).data[1];
      })()`);
      expect(brightness > 128 ? 'light' : 'dark').toBe(scheme);
    });
  });

  test('an example has its place in the sidebar, and links to its neighbours', async () => {
    const { tab, visit } = await open(1280, 'light');
    await visit('examples/recipes/spread-shards.html');
    await tab.locator('.VPSidebar .is-active', { hasText: 'Spread shards' }).waitFor();
    expect(await tab.locator('.pager-link.prev').getAttribute('href')).toContain('run-once-more');
    expect(await tab.locator('.pager-link.next').getAttribute('href')).toContain('repeat-a-failed-job');
  });

  test.each([1280, 390])('at %i px, an unknown address offers the search', async (width) => {
    const { tab } = await open(width, 'light');
    expect((await tab.goto(`${site.url}no/such/page`))?.status()).toBe(404);
    await tab.getByRole('button', { name: 'Search the manual' }).click();
    await tab.getByRole('searchbox').fill('webhook');
    await tab.locator('a.result').first().click();
    await tab.waitForURL(/\/handle-a-webhook-once\.html/);
    await tab.locator('.VPDoc h1').waitFor();
  });

  test('the old address of a page links to its new one', async () => {
    const { tab, visit } = await open(1280, 'light');
    await visit('docs/recipes/spread-shards.html');
    await tab.getByRole('main').getByRole('link', { name: 'Spread shards' }).click();
    await tab.waitForURL(`${site.url}examples/recipes/spread-shards.html`);
  });

  test('on a touch screen, Copy is visible, covers no code, and copies', async () => {
    const { tab } = await open(390, 'light', { hasTouch: true });
    await tab.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    const copy = tab.locator('button.copy').first();
    expect(await tab.evaluate(`getComputedStyle(document.querySelector('button.copy')).opacity`)).toBe('1');
    const [button, code] = [await copy.boundingBox(), await tab.locator('pre code').first().boundingBox()];
    expect(Number(button?.y) + Number(button?.height)).toBeLessThanOrEqual(Number(code?.y));
    await copy.tap();
    await tab.locator('button.copied').waitFor();
    expect(await tab.evaluate('navigator.clipboard.readText()')).toContain(".lock('report')");
  });

  test('in dark mode, a comment in code has a contrast of at least 4.5', async () => {
    const { tab } = await open(1280, 'dark');
    const luminance = (color: string) =>
      [0.2126, 0.7152, 0.0722].reduce(
        (sum, weight, i) => sum + weight * ((Number(color.match(/\d+/g)?.[i]) / 255 + 0.055) / 1.055) ** 2.4,
        0.05,
      );
    const [text = '', background = ''] = await tab.evaluate<string[]>(`{
      const comment = [...document.querySelectorAll('.line > span')].find((one) => one.textContent.trim().startsWith('// '));
      [getComputedStyle(comment).color, getComputedStyle(comment.closest('div')).backgroundColor];
    }`);
    expect(luminance(text) / luminance(background)).toBeGreaterThanOrEqual(4.5);
  });

  test('the benchmarks link to their full tables', async () => {
    const { tab, visit } = await open(1280, 'light');
    await visit('docs/internals/benchmarks.html');
    await tab.getByRole('link', { name: 'The full tables' }).click();
    await tab.getByRole('heading', { name: 'Benchmark results' }).waitFor();
  });

  test("the lab's page links to its diagrams", async () => {
    const { tab, visit } = await open(1280, 'light');
    await visit('docs/tools/lab.html');
    await tab.getByRole('main').getByRole('link', { name: 'sequence diagrams' }).click();
    await tab.locator('svg.sequence').first().waitFor({ state: 'attached' });
    expect(tab.url()).toBe(`${site.url}lab/index.html`);
  });

  test("a page's outline shows long headings in full", async () => {
    const { tab, visit } = await open(1280, 'light');
    await visit('docs/start/questions.html');
    const links = tab.locator('.outline-link:visible');
    await links.first().waitFor();
    const cutOff = await links.evaluateAll((all) =>
      all.filter((link) => link.scrollWidth > link.clientWidth).map((link) => link.textContent),
    );
    expect(cutOff).toEqual([]);
  });

  test('shows the version', async () => {
    const { tab } = await open(375, 'light');
    const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    expect(await tab.getByRole('link', { name: `Holdfast ${version}` }).isVisible()).toBe(true);
  });

  /** Opens the search, and returns a function that gives the addresses of a query's results. */
  async function openSearch(): Promise<(query: string) => Promise<string[]>> {
    const { tab } = await open(1280, 'light');
    await tab.getByRole('button', { name: 'Search' }).click();
    const results = tab.locator('a.result');
    return async (query) => {
      await tab.getByRole('searchbox').fill('');
      await results.first().waitFor({ state: 'detached' });
      await tab.getByRole('searchbox').fill(query);
      await results.first().waitFor();
      return await tab.evaluate(`[...document.querySelectorAll('a.result')].map(({ href }) => href)`);
    };
  }

  test('a search for the code of any error or warning finds its row first, also without its prefix', async () => {
    const page = readFileSync(join(ROOT, 'docs/reference/errors.md'), 'utf8');
    const codes = new Set(page.match(/\w*HOLDFAST_[A-Z_]+/g));
    expect(codes.size).toBeGreaterThan(40);
    const search = await openSearch();
    for (const code of codes)
      for (const query of [code, code.replace(/^\w*HOLDFAST_/, '')])
        expect.soft((await search(query))[0], query).toBe(`${site.url}docs/reference/errors.html#${code}`);
  });

  test("a search for an error's class finds its row first, and then the class", async () => {
    const page = readFileSync(join(ROOT, 'docs/reference/errors.md'), 'utf8');
    const rows = [...page.matchAll(/^\| `(HOLDFAST_\w+)` \(`(\w+)`\)/gm)];
    expect(rows.length).toBeGreaterThan(10);
    const search = await openSearch();
    for (const [, code, name = ''] of rows)
      expect
        .soft((await search(name)).slice(0, 2), name)
        .toEqual([
          `${site.url}docs/reference/errors.html#${code}`,
          `${site.url}docs/api/errors.html#${name.toLowerCase()}`,
        ]);
  });

  test('a search for any option of the manual finds its row first', async () => {
    const search = await openSearch();
    const searched = new Set<string>();
    // Other pages repeat options of options.md, to say how they apply there.
    for (const page of ['options.md', ...readdirSync(join(ROOT, 'docs/reference'))])
      for (const name of optionRows(`reference/${page}`)) {
        if (searched.has(name)) continue;
        searched.add(name);
        const row = `docs/reference/${page.replace('.md', '.html')}#option-${name}`;
        expect.soft((await search(name))[0]).toBe(site.url + row);
      }
    expect(searched.size).toBeGreaterThan(25);
  });

  test('a search for an option of the API reference finds it first, unless its name is a word', async () => {
    const properties = readdirSync(join(ROOT, 'docs/api')).flatMap((page) => optionProperties(`api/${page}`));
    const names = new Set(properties.filter((name) => /[A-Z]/.test(name)));
    expect(names.size).toBeGreaterThan(35);
    const search = await openSearch();
    for (const name of [...names, 'codec'])
      expect.soft((await search(name))[0]?.split('#')[1]).toBe(`option-${name}`);
  });

  test('a term, question or error has its page among the first three results', async () => {
    const search = await openSearch();
    for (const [page, queries] of Object.entries(SEARCHES))
      for (const query of queries)
        expect.soft((await search(query)).slice(0, 3).join(' '), query).toContain(`/docs/${page}.html`);
  });

  test('every synonym has its target among the first three results', { timeout: 600_000 }, async () => {
    const search = await openSearch();
    const targets = { pages: [...readPages(ROOT).keys()], repository: undefined };
    for (const [address, synonyms] of Object.entries(readSynonyms(ROOT, targets)))
      for (const synonym of synonyms) {
        const target = site.url + address.slice(1) + (address.includes('#') ? '' : '#');
        expect.soft((await search(synonym)).slice(0, 3).join(' '), synonym).toContain(target);
      }
  });

  test("a pasted error of the library finds its code's row first", async () => {
    const search = await openSearch();
    for (const error of await realErrors())
      for (const text of [error.message, String(error.stack), inspect(error)])
        expect.soft((await search(text))[0]?.split('#')[1], text).toBe(error.code);
  });

  test("a newcomer's first error finds a common question first, typed or pasted", async () => {
    const search = await openSearch();
    for (const { phrase, output } of firstErrors()) {
      expect(output).toContain(phrase);
      const question = headingsOf('docs/start/questions').find(({ title }) => title.includes(phrase));
      for (const text of [phrase, output])
        expect
          .soft((await search(text))[0], text)
          .toBe(`${site.url}docs/start/questions.html#${question?.id}`);
    }
  });

  test('a question that shares small words with an error does not find that error first', async () => {
    const search = await openSearch();
    for (const query of ['upgrade from 2.0 to 3.0', 'raise the limit from 5 to 10', 'tls connection'])
      expect.soft((await search(query))[0], query).not.toContain('HOLDFAST_');
  });

  test('the search box takes a long error whole', async () => {
    const { tab } = await open(1280, 'light');
    await tab.keyboard.press('/');
    await tab.getByRole('searchbox').waitFor();
    await tab.keyboard.insertText(`${'2027-01-01 worker-7 '.repeat(5)}HOLDFAST_POLLING`);
    expect(await tab.locator('a.result').first().getAttribute('href')).toMatch(/#HOLDFAST_POLLING$/);
  });

  test('a heading of several words finds a section with that heading first', async () => {
    const search = await openSearch();
    const pages = ['start/locks', 'guides/several-locks', 'operations/troubleshooting', 'api/holdfast'];
    const headings = pages
      .flatMap((page) => headingsOf(`docs/${page}`))
      .filter(({ title }) => /\w[ .]\w/.test(title));
    expect(headings.length).toBeGreaterThan(20);
    for (const { id, title } of headings)
      expect.soft((await search(title))[0]?.split('#')[1], title).toBe(id);
  });

  test("a word finds its topic in the manual before the API's class of that name", async () => {
    const search = await openSearch();
    for (const word of ['semaphore', 'lease', 'lock'])
      expect.soft((await search(word))[0], word).not.toContain('/docs/api/');
  });

  test('a word is found in any form, and before it is finished', async () => {
    const search = await openSearch();
    for (const query of ['electing leaders', 'webho'])
      expect.soft((await search(query)).slice(0, 3).join(' '), query).toContain('/docs/recipes/');
    expect((await search('runni')).length).toBeGreaterThan(5);
  });

  test('options do not hide the topics that their names resemble', async () => {
    const search = await openSearch();
    for (const query of ['limits', 'signals', 'cooldown', 'stored limit', 'release', 'token', 'queue'])
      expect.soft((await search(query))[0], query).not.toContain('#option-');
  });

  test.each([1366, 390])('at %i px, the result for an option leads to its definition', async (width) => {
    const { tab, problems } = await open(width, 'light');
    for (const name of ['commandTimeoutMs', 'graceMs']) {
      await tab.getByRole('button', { name: 'Search' }).click();
      await tab.getByRole('searchbox').fill(` ${name.toLowerCase()}:`);
      await tab.locator(`a.result.selected[href$="#option-${name}"]`).click();
      // It is on the screen, and not under the navigation bar.
      await tab.waitForFunction(`{
        const name = document.querySelector('#option-${name} code');
        const box = name?.getBoundingClientRect();
        box && document.elementFromPoint(box.left + 5, box.top + 5) === name;
      }`);
    }
    expect(problems).toEqual([]);
  });

  test.each(['light', 'dark'] as const)('in %s mode, only linked code looks like a link', async (scheme) => {
    const { tab, visit } = await open(1366, scheme);
    await visit('docs/reference/options.html');
    const colorsOf = (selector: string) =>
      tab.evaluate(`[...new Set(
        [...document.querySelectorAll('.vp-doc ${selector}')].map((one) => getComputedStyle(one).color),
      )]`);
    const [text, link] = [await colorsOf('p'), await colorsOf('p > a')];
    expect(link).not.toEqual(text);
    expect(await colorsOf(':is(p, li, td, h3) > code')).toEqual(text);
    expect(await colorsOf('a code')).toEqual(link);
  });

  test("pages for maintainers are found, but a user's topic begins with the manual", async () => {
    const search = await openSearch();
    const forMaintainers = (url: string) =>
      /\/(internals\/|decisions\/|spec\/|ARCHITECTURE|CONTRIBUTING)/.test(url);
    for (const query of ['semaphore full', 'queue position', 'release', 'tests'])
      expect.soft((await search(query)).slice(0, 3).filter(forMaintainers), query).toEqual([]);
    expect((await search('Promela')).some(forMaintainers)).toBe(true);
  });

  test('the lab lets a reader pick an interleaving that sells a ticket twice, and undo it', async () => {
    const { tab } = await open(1280, 'light');
    await tab.getByRole('button', { name: 'Lab', exact: true }).hover();
    await tab.locator('a[href$="lab/play.html"]').click();
    await tab.waitForURL(/play\.html$/);
    // Both clients read the stock before either one writes it.
    for (const client of ['A', 'B', 'A']) {
      await tab.locator('summary:visible', { hasText: client }).last().click();
    }
    await tab.locator('.end.why:visible').waitFor();
    expect(await tab.locator('.keys:visible').last().textContent()).toContain('stock');
    await tab.locator('summary:visible').first().click();
    await tab.locator('.end:visible').waitFor({ state: 'detached' });
    expect(await tab.locator('summary:visible').count()).toBe(2);
  });

  test('search covers the manual and the API reference', async () => {
    const { tab, problems } = await open(1280, 'light');
    await tab.getByRole('button', { name: 'Search' }).click();
    await tab.getByRole('searchbox').fill('Sentinel');
    await tab.locator('a.result[href*="/docs/"]').first().waitFor();
    await tab.getByRole('searchbox').fill('AcquireTimeoutError');
    await tab.locator('a.result[href$="api/errors.html#acquiretimeouterror"]').click();
    await tab.locator('h2#acquiretimeouterror').waitFor();
    expect(problems).toEqual([]);
  });
});
