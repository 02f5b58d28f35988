/**
 * Says for each network which strategy won, and how Holdfast did against the chapter's lock. Purchases decide,
 * as in the chapter: WATCH completes many operations, but nearly all of them are listings.
 */
import type { Finding } from '../report/market-report.ts';
import { wasDisturbed } from './expectations.ts';
import { LEVEL } from './judge.ts';
import { reasonFor } from './reasons.ts';
import { type Cell, type Contest, contestsOf, type MarketResult } from './result.ts';
import { networkOf } from './setting.ts';
import type { StrategyName } from './strategies/index.ts';
import { number } from './text.ts';

const PAIRS: readonly (readonly [subject: string, ours: StrategyName, theirs: StrategyName])[] = [
  ["Holdfast's transact() with a lock per item", 'holdfast-transact', 'chapter-item'],
  ["Holdfast's acquire() with a lock per item", 'holdfast-item', 'chapter-item'],
  ["Holdfast's lock on the whole market", 'holdfast-market', 'chapter-market'],
];

/** Empty if the machine was busy. */
export function findings(result: MarketResult): Finding[] {
  if (wasDisturbed(result)) return [];
  const all = contestsOf(result).flatMap((cells) => [...winner(cells), ...holdfastAgainstChapter(cells)]);
  return all.map((one, i) => (one.why === all[i - 1]?.why ? { ...one, why: 'as above.' } : one));
}

function winner(cells: Contest): Finding[] {
  const [first, second] = [...cells.values()].sort((a, b) => b.bought - a.bought);
  if (!first || !second) return [];
  const outcome = isLevel(first, second)
    ? `“${first.label}” and “${second.label}” share the first place`
    : `“${first.label}” wins, ahead of “${second.label}”`;
  return [finding(outcome, first, second)];
}

function holdfastAgainstChapter(cells: Contest): Finding[] {
  return PAIRS.flatMap(([subject, ...ways]) => {
    const [ours, theirs] = ways.map((way) => cells.get(way));
    if (!ours || !theirs) return [];
    return finding(`${subject} ${verbFor(ours, theirs)} the chapter's lock`, ours, theirs);
  });
}

function verbFor(one: Cell, other: Cell): string {
  if (isLevel(one, other)) return 'is level with';
  return one.bought > other.bought ? 'beats' : 'loses to';
}

function isLevel(one: Cell, other: Cell): boolean {
  return Math.max(one.bought, other.bought) <= LEVEL * Math.min(one.bought, other.bought);
}

function finding(outcome: string, one: Cell, other: Cell): Finding {
  const network = networkOf(one).replace(/^./, (first) => first.toUpperCase());
  const purchases = against('purchases', one.bought / one.seconds, other.bought / other.seconds);
  const operations = against('operations', one.operationsPerSecond, other.operationsPerSecond);
  const why = one.bought >= other.bought ? reasonFor(one, other) : reasonFor(other, one);
  return { text: `${network}, ${outcome}: ${purchases}, and ${operations}.`, why };
}

function against(what: string, rate: number, other: number): string {
  const factor = other > 0 ? ` (${(rate / other).toFixed(2)} times)` : '';
  return `${number(rate)} ${what}/s against ${number(other)}${factor}`;
}
