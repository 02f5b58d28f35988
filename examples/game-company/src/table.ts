/* The summary table. */
import { bad, good, ms, number } from '@holdfast/example-common';
import Table from 'cli-table3';
import type { CallStats, Ending, Guarded, Killed, Result } from './result.ts';
import { LIMIT } from './rules.ts';

/** 80 columns with the borders. */
const WIDTHS = [21, 56];

export function summaryTable({ withoutSemaphore, withSemaphore, killed, ending }: Result): string {
  const table = new Table({ style: { head: [], border: [] }, colWidths: WIDTHS });
  table.push(
    ['without a semaphore', statsCell(withoutSemaphore)],
    ['with a semaphore', guardedCell(withSemaphore)],
    ['killed process', killedCell(killed)],
    ['at the end', endingCell(ending)],
  );
  return table.toString();
}

function statsCell({ calls, refused, highest, acceptedPerSecond }: CallStats): string {
  const paint = highest > LIMIT ? bad : good;
  return [
    paint(`up to ${highest} calls at once on one account, limit ${LIMIT}`),
    `${number(calls)} calls, ${refused > 0 ? bad(`${number(refused)} refused`) : 'none refused'}`,
    `${number(acceptedPerSecond)} calls/s accepted`,
  ].join('\n');
}

function guardedCell(guarded: Guarded): string {
  const { busy, busyMedianMs, busyP99Ms } = guarded;
  return [
    statsCell(guarded),
    `${number(busy)} "busy" replies, with a latency of`,
    `median ${ms(busyMedianMs)}, p99 ${ms(busyP99Ms)}`,
  ].join('\n');
}

function killedCell({ ttlMs, dead, inspectedAfterMs, highest, callsMeanwhile, brokenOff }: Killed): string {
  const seats = dead.reduce((sum, each) => sum + each.seats, 0);
  const last = Math.max(0, ...dead.map(({ backAfterMs }) => backAfterMs));
  const paint = highest > LIMIT ? bad : good;
  const broke = brokenOff > 0 ? ` (${brokenOff} aborted)` : '';
  return [
    `TTL ${ms(ttlMs)}, and then the cooldown`,
    dead.length > 0
      ? `its ${seats} permits were free after ${good(ms(last))}`
      : `no permit left after ${bad(ms(inspectedAfterMs))}`,
    `the others made ${number(callsMeanwhile)} calls meanwhile${broke}`,
    paint(`up to ${highest} calls at once on one account`),
  ].join('\n');
}

function endingCell({ accounts, held, acquirable }: Ending): string {
  const paint = held === 0 && acquirable === accounts ? good : bad;
  return paint(`held ${held}; all ${LIMIT} available: ${acquirable} of ${accounts} accounts`);
}
