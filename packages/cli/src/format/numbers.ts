/** Parses numeric options. */
import { InvalidArgumentError } from 'commander';

export function integerBetween(min: number, max = 1_000_000_000): (text: string) => number {
  return (input) => {
    const text = input.trim();
    const value = Number(text);
    if (/^\d{1,10}$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Must be an integer between ${min} and ${max}.`);
  };
}
