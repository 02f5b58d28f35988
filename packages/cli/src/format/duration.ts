/**
 * Parses and formats durations: `500ms`, `30s`, `30 sec`, `1m30s`, `2 hours`. A number without a unit means
 * seconds, as in flock(1) and timeout(1).
 */
import { InvalidArgumentError } from 'commander';

const UNITS: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^(ms|msecs?|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];
const WHOLE = /^(?:\d+(?:\.\d+)?\s*[a-z]+\s*)+$/;
const PART = /(\d+(?:\.\d+)?)\s*([a-z]+)/g;

/** Parses a duration. Returns whole milliseconds. */
export function duration(input: string): number {
  const text = input.trim().toLowerCase();
  if (/^\d+(\.\d+)?$/.test(text)) return Math.round(Number(text) * 1_000);
  const parts = WHOLE.test(text) ? [...text.matchAll(PART)] : [];
  const ms = parts.reduce((sum, [, value, unit = '']) => sum + Number(value) * msOf(unit), 0);
  if (parts.length === 0 || Number.isNaN(ms))
    throw new InvalidArgumentError('Expected a duration such as 500ms, 30s, 1m30s, 2h or 7d.');
  return Math.round(ms);
}

/** NaN for an unknown unit. */
function msOf(unit: string): number {
  return UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN;
}

export function atLeastOneMs(text: string): number {
  const ms = duration(text);
  if (ms < 1) throw new InvalidArgumentError('Must be at least 1ms.');
  return ms;
}

/** Returns a parser for durations of at most this many days. */
export function atMostDays(days: number): (text: string) => number {
  return (text) => {
    const ms = atLeastOneMs(text);
    if (ms > days * 86_400_000) throw new InvalidArgumentError(`Must be at most ${days}d.`);
    return ms;
  };
}

/** Formats a duration: `850 ms`, `12 s`, `3 min`, `5 h`, `2 days`. */
export function formatDuration(ms: number | undefined): string {
  if (ms === undefined) return '-';
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 172_800_000) return `${Math.round(ms / 3_600_000)} h`;
  return `${Math.round(ms / 86_400_000)} days`;
}
