/** Describes counts and values in words, which the terminal and the page share. */

import { number } from '@holdfast/example-common';
import { EPOCH_MS as T } from '../explore/actor.ts';
import type { ScenarioReport, Trace } from './report.ts';

/**
 * For example "924 interleavings, 31 failing", or "12,000 of about 3.2 million interleavings (0.4 %), 31
 * failing".
 */
export function countsOf({ orders, bad, complete, share, scripted, skipped }: ScenarioReport): string {
  if (skipped !== undefined) return 'Not run';
  if (scripted) return 'Scripted run';
  return `${complete ? plural(orders, 'interleaving') : estimate(orders, share)}, ${number(bad)} failing`;
}

/** What has run, for example "4,042 interleavings in 44 scenarios and 3 scripts". */
export function totalOf(all: readonly ScenarioReport[]): string {
  const scenarios = all.filter(({ skipped }) => skipped === undefined);
  const explored = scenarios.filter(({ scripted }) => !scripted);
  const orders = explored.reduce((sum, one) => sum + one.orders, 0);
  const scripts = scenarios.length - explored.length;
  return [
    ...(explored.length > 0
      ? [`${plural(orders, 'interleaving')} in ${plural(explored.length, 'scenario')}`]
      : []),
    ...(scripts > 0 ? [plural(scripts, 'script')] : []),
  ].join(' and ');
}

/** For example "; 2 scenarios not run on this server", to follow the total. Empty if all have run. */
export function notRunOf(all: readonly ScenarioReport[]): string {
  const notRun = all.filter(({ skipped }) => skipped !== undefined);
  const scripts = notRun.filter(({ scripted }) => scripted).length;
  const scenarios = notRun.length - scripts;
  return [
    scenarios > 0 ? `; ${plural(scenarios, 'scenario')} not run on this server` : '',
    scripts > 0 ? `; ${plural(scripts, 'script')} not run on this machine` : '',
  ].join('');
}

function estimate(orders: number, share: number): string {
  if (share > 0.95) return `${plural(orders, 'interleaving')} (nearly all)`;
  return `${number(orders)} of about ${rough(orders / share)} interleavings (${percent(share)})`;
}

/** What was found, and whether that was expected. */
export function verdictOf({ bad, expects, asExpected, complete, scripted, skipped }: ScenarioReport): string {
  if (skipped !== undefined) return skipped;
  const none = scripted
    ? 'no violation'
    : complete
      ? 'no failing interleaving'
      : 'no failing interleaving in the sample';
  const found = bad === 0 ? none : scripted ? 'violation found' : 'bug found';
  if (asExpected) return `${found}, as expected`;
  return `${found}, NOT as expected: ${expects === 'bug' ? 'this scenario has a known bug' : 'this scenario should be safe'}`;
}

/** The colour of a verdict. A bug is never green, even if it was expected. */
export function toneOf({ bad, asExpected, skipped }: ScenarioReport): 'good' | 'found' | 'bad' | 'dim' {
  if (skipped !== undefined) return 'dim';
  if (!asExpected) return 'bad';
  return bad > 0 ? 'found' : 'good';
}

export function shownHeading({ scripted }: ScenarioReport, { why }: Trace): string {
  const what = scripted ? 'Trace' : 'Shortest failing interleaving';
  return why === undefined ? `${what}:` : `${what}: ${why}.`;
}

export function plural(count: number, noun: string): string {
  return `${number(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Rounds an estimate to at most two digits. */
function rough(value: number): string {
  for (const [size, word] of [
    [1e12, 'trillion'],
    [1e9, 'billion'],
    [1e6, 'million'],
  ] as const) {
    if (value >= size * 1e3) return value.toExponential(1);
    if (value >= size) return `${Number((value / size).toPrecision(2))} ${word}`;
  }
  return number(Number(value.toPrecision(2)));
}

function percent(share: number): string {
  const value = share * 100;
  if (value < 0.001) return 'less than 0.001 %';
  return `${Number(value.toPrecision(value < 10 ? 1 : 2))} %`;
}

/**
 * Times within this distance of T, at which the clocks of an interleaving begin, are shown like T+5, since
 * only the difference matters.
 */
const NEAR_MS = 1_000_000;
export const ABOUT_T = `T is the time at which the interleaving begins, ${T} ms.`;

function fromT(digits: string): string {
  const ms = Number(digits) - T;
  if (Math.abs(ms) > NEAR_MS) return digits;
  return ms === 0 ? 'T' : `T${ms > 0 ? '+' : '−'}${Math.abs(ms)}`;
}

/** Longer commands and values are cut. */
const LONGEST = 160;

/**
 * Formats a command, reply or value for the output: on one line, without control characters, with short times
 * and script digests, and with the text of scripts cut.
 */
export function legible(text: string): string {
  const line = text
    .replace(/\s+/g, ' ')
    .replace(/\p{Cc}|\p{Cf}/gu, '\ufffd')
    .replace(/\b1[67]\d{11}\b/g, fromT)
    .replace(/\b([0-9a-f]{7})[0-9a-f]{33}\b/g, '$1…')
    .trim();
  return line.length > LONGEST ? `${line.slice(0, LONGEST - 1)}…` : line;
}
