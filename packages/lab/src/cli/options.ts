import { InvalidArgumentError } from 'commander';
import { MAX_ROUND_TRIP_MS, MAX_SECONDS } from '../market/market.ts';

interface Output {
  readonly json?: true;
  readonly html?: string;
}

export interface RunOptions extends MarketOptions {
  readonly seed: number;
  /** `undefined` = the default, which is smaller if all steps run. */
  readonly maxOrders?: number;
  readonly market?: true;
}

export interface MarketOptions extends Output {
  /** How long each cell runs. */
  readonly seconds: number;
  /** Of the second network, in ms. 0 leaves that network out. */
  readonly roundTrip: number;
}

export function parseWholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

export function parsePositiveInteger(text: string): number {
  const value = parseWholeNumber(text);
  if (value < 1) throw new InvalidArgumentError('Expected a positive integer.');
  return value;
}

export function seconds(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && value > 0 && value <= MAX_SECONDS) return value;
  throw new InvalidArgumentError(`Expected a number of seconds, greater than 0 and at most ${MAX_SECONDS}.`);
}

export function roundTrip(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && value >= 0 && value <= MAX_ROUND_TRIP_MS) return value;
  throw new InvalidArgumentError(`Expected a number of milliseconds from 0 to ${MAX_ROUND_TRIP_MS}.`);
}
