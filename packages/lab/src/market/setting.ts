/** Names the load and the network of a cell. */
import { type Load, labelOf } from './data.ts';

export interface Setting {
  readonly load: Load;
  /** Absent on loopback. */
  readonly roundTripMs?: number;
}

export const isLoopback = ({ roundTripMs }: Setting): boolean => roundTripMs === undefined;

export function networkOf({ roundTripMs }: Setting): string {
  return roundTripMs === undefined ? 'on loopback' : `over a round trip of ${roundTripMs} ms`;
}

/** For example "5+5" on loopback, and "5+5 over a round trip of 2 ms". */
export function settingOf(setting: Setting): string {
  const load = labelOf(setting.load);
  return setting.roundTripMs === undefined ? load : `${load} ${networkOf(setting)}`;
}

/** The heading of a block in a table or chart. */
export function headingOf(setting: Setting): string {
  const network = setting.roundTripMs === undefined ? 'loopback' : `${setting.roundTripMs} ms round trip`;
  return `${labelOf(setting.load)} (listers + buyers), ${network}`;
}
