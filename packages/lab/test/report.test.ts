import { wrap } from '@holdfast/example-common';
import { expect, test } from 'vitest';
import { barChart } from '../src/report/bar-chart.ts';
import { countsOf, legible, notRunOf, toneOf, totalOf, verdictOf } from '../src/report/format.ts';
import { marketCharts } from '../src/report/market-view.ts';
import { markup } from '../src/report/markup.ts';
import { page } from '../src/report/page.ts';
import { scenarioReport, scriptReport, unexpected } from '../src/report/report.ts';
import { rowsOf } from '../src/report/sequence.ts';
import { EVIL, MARKET, RUN } from './report-fixture.ts';

const [step] = RUN.steps;
const [overlap, right] = step?.scenarios ?? [];
if (!overlap?.shown || !right) throw new Error('the fixture has two scenarios, one with an interleaving');
const rows = rowsOf(overlap, overlap.shown);
const html = page({ run: RUN, market: MARKET });

test('every value on the page is escaped', () => {
  expect(html).not.toContain('<img');
  expect(html).not.toContain(EVIL);
  expect(html.match(/&#60;img src=x onerror=&#34;alert\(1\)&#34;&#62;/g)?.length).toBeGreaterThan(10);
});

test('the page has no scripts, external resources or external links', () => {
  expect(html).not.toMatch(/<script|<link|<iframe|\bsrc="|url\(|@import|https?:/);
  expect(html).toContain(`content="default-src &#39;none&#39;; style-src &#39;unsafe-inline&#39;;`);
});

test('the table of contents links to each step and to the marketplace', () => {
  for (const id of ['step-5', 'market']) {
    expect(html).toContain(`href="#${id}"`);
    expect(html).toContain(`<section id="${id}">`);
  }
});

test('the legend appears once, and only if there are diagrams', () => {
  expect(html.match(/<section id="key">/g)).toHaveLength(1);
  const scenarios = [right];
  const undrawn = page({ run: { ...RUN, steps: [{ id: '5', name: 'five', about: '', scenarios }] } });
  expect(undrawn).not.toContain('<section id="key">');
});

test('an expectation that does not hold is shown with its reason', () => {
  expect(html).toMatch(/<li class="fails">Holdfast is ahead\.<p class="small">Why: as &#60;img/);
});

test('a page of the marketplace alone has no steps', () => {
  const alone = page({ market: MARKET });
  expect(alone).not.toContain('<section id="key">');
  expect(alone).toContain('The marketplace');
  expect(alone).not.toContain('href="#step-');
});

test('markup escapes plain values, including those in arrays', () => {
  const inner = markup`<b title="${'"'}">${['<', markup`<i>`]}</b>`;
  expect(String(markup`${inner}${undefined}${0}`)).toBe('<b title="&#34;">&#60;<i></b>0');
});

test('counts show the number of interleavings, or the sampled fraction', () => {
  expect(countsOf(right)).toBe('924 interleavings, 0 failing');
  expect(countsOf({ ...right, orders: 1, bad: 1 })).toBe('1 interleaving, 1 failing');
  expect(countsOf(overlap)).toBe('12,000 of about 3 million interleavings (0.4 %), 31 failing');
  expect(countsOf({ ...overlap, share: 0.25 })).toBe(
    '12,000 of about 48,000 interleavings (25 %), 31 failing',
  );
  expect(countsOf({ ...overlap, share: 1e-9 })).toBe(
    '12,000 of about 12 trillion interleavings (less than 0.001 %), 31 failing',
  );
  expect(countsOf({ ...overlap, share: 1 })).toBe('12,000 interleavings (nearly all), 31 failing');
});

test('a verdict states whether it was expected and whether it rests on a sample', () => {
  expect(verdictOf(overlap)).toBe('bug found, as expected');
  expect(verdictOf(right)).toBe('no failing interleaving, as expected');
  expect(verdictOf({ ...right, complete: false })).toBe('no failing interleaving in the sample, as expected');
  expect(verdictOf({ ...right, skipped: 'this server does not support DELEX' })).toBe(
    'this server does not support DELEX',
  );
  const missed = { ...overlap, bad: 0, asExpected: false };
  expect(verdictOf(missed)).toBe(
    'no failing interleaving in the sample, NOT as expected: this scenario has a known bug',
  );
  expect(unexpected([{ ...RUN.steps[0], id: '5', name: '', about: '', scenarios: [missed, right] }])).toEqual(
    [`Not as expected: step 5, “two at once ${EVIL}”: the expected bug was not found.`],
  );
});

test('a bug is never green, even if expected', () => {
  expect([overlap, right].map(toneOf)).toEqual(['found', 'good']);
  expect(toneOf({ ...overlap, bad: 0, asExpected: false })).toBe('bad');
  expect(toneOf({ ...right, skipped: 'this server does not support DELEX' })).toBe('dim');
});

test('a passing script has a trace but no violation', async () => {
  const lines = overlap.shown?.lines ?? [];
  const script = { name: 'a script', about: '', actors: ['A', 'B'], expects: 'no bug' } as const;
  const good = await scriptReport({ ...script, run: async () => ({ why: undefined, lines }) });
  expect(good).toMatchObject({ asExpected: true, scripted: true, bad: 0 });
  expect(rowsOf(good, good.shown ?? { why: '', lines: [] }).some(({ wrong }) => wrong)).toBe(false);
  expect(countsOf(good) + verdictOf(good)).toBe('Scripted runno violation, as expected');
  const bad = await scriptReport({ ...script, run: async () => ({ why: 'two hold it', lines }) });
  expect(bad).toMatchObject({ asExpected: false, bad: 1 });
  expect(totalOf([right, good, bad])).toBe('924 interleavings in 1 scenario and 2 scripts');
  expect(totalOf([good])).toBe('1 script');
});

test('a script can specify the failing line', async () => {
  const { why, lines } = overlap.shown ?? { why: '', lines: [] };
  expect(
    rowsOf(overlap, { why, lines, moment: 4 })
      .map(({ wrong }) => wrong)
      .indexOf(true),
  ).toBe(4);
});

test('a skipped scenario does not fail the run, and is counted apart', () => {
  const scenario = { name: 'new', about: '', actors: {}, expects: 'bug' } as const;
  const nothing = { orders: 0, bad: 0, complete: false, share: 0, shortest: undefined, tookMs: 0 };
  const skipped = scenarioReport({ scenario, ...nothing, skipped: 'this server does not support DELEX' });
  expect(skipped).toMatchObject({ asExpected: true, skipped: 'this server does not support DELEX' });
  expect(countsOf(skipped)).toBe('Not run');
  expect(totalOf([right, skipped])).toBe('924 interleavings in 1 scenario');
  expect(notRunOf([right, skipped])).toBe('; 1 scenario not run on this server');
});

test('rows record changed keys, critical sections and the violation', () => {
  expect(rows.map(({ kind }) => kind)).toEqual([
    'command',
    'time',
    'command',
    'note',
    'event',
    'crash',
    'command',
  ]);
  expect(rows[0]).toMatchObject({
    actor: 'A',
    enters: ['A'],
    changes: [{ key: 'lock', value: 'a1 (expires)' }],
  });
  expect(rows[1]?.changes).toEqual([{ key: 'lock', value: undefined }]);
  expect(rows.map(({ wrong }) => wrong).indexOf(true)).toBe(2);
  expect(rows[5]).toMatchObject({ actor: 'A', leaves: ['A'] });
});

test('values are legible: on one line, without escape sequences, times and hashes short', () => {
  expect(legible('a\n\tb \x1b[31mred')).toBe('a b \ufffd[31mred');
  expect(legible('ZADD s 1700000000007 a 1699999999990 b 1700000000000 1800000000000')).toBe(
    'ZADD s T+7 a T−10 b T 1800000000000',
  );
  expect(legible(`EVALSHA ${'0123456789'.repeat(4)} 1`)).toBe('EVALSHA 0123456… 1');
  expect(legible('x'.repeat(500))).toHaveLength(160);
});

test('lines break at spaces where there are any, and never exceed the width', () => {
  expect(wrap('one two three', 7)).toEqual(['one two', 'three']);
  expect(wrap('abcdefgh ij', 3)).toEqual(['abc', 'def', 'gh', 'ij']);
  expect(wrap('锁锁锁 e\u0301e\u0301', 4)).toEqual(['锁锁', '锁', 'éé']);
  expect(wrap('', 5)).toEqual(['']);
});

test('charts have one proportional bar per strategy and load', () => {
  const charts = marketCharts(MARKET.result);
  expect(charts.map(({ unit }) => unit)).toEqual(['op/s', 'ms', 'ms']);
  const [speed] = charts.map((chart) => String(barChart(chart)));
  const widths = [...(speed?.matchAll(/class="bar b\d" x="0" y="\d+" width="(\d+)"/g) ?? [])].map(
    ([, width]) => Number(width),
  );
  expect(widths).toHaveLength(2);
  expect(widths[1]).toBeCloseTo(10 * (widths[0] ?? 0), -1);
});

test('renders empty and all-zero charts', () => {
  const zero = {
    title: 'none',
    unit: 'ms',
    groups: [{ label: '1+1', bars: [{ label: 'a way', value: 0 }] }],
  };
  expect(String(barChart(zero))).toContain('0 ms');
  expect(String(barChart({ ...zero, groups: [] }))).toContain('<svg');
});
