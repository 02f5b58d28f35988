/** Parses numeric options. */
import { InvalidArgumentError } from 'commander';

export function wholeFrom(least: number, most = 1_000_000_000): (text: string) => number {
  return (typed) => {
    const text = typed.trim();
    const value = Number(text);
    if (/^\d{1,10}$/.test(text) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`Must be an integer between ${least} and ${most}.`);
  };
}
