/* The summary table. */

import { bad, good, ms, number } from '@holdfast/example-common';
import Table from 'cli-table3';
import type { Result } from './result.ts';

/** 80 columns with the borders. */
const WIDTHS = [17, 60];

export function summaryTable(result: Result): string {
  const table = new Table({ style: { head: [], border: [] }, colWidths: WIDTHS });
  table.push(
    ['without a lock', withoutLock(result)],
    ['with a lock', withLock(result)],
    ['killed holder', killed(result)],
    ['paused holder', stopped(result)],
  );
  return table.toString();
}

function withoutLock({ withoutLock: { stock, sold, oversold, toRefund, currency } }: Result): string {
  if (oversold === 0) return `stock ${stock}, sold ${sold}: oversold 0 (a lucky run)`;
  const lines = [`stock ${stock}, sold ${sold}: ${bad(`oversold ${oversold}`)}`];
  return [...lines, `revenue lost: ${number(toRefund)} ${currency} in refunds`].join('\n');
}

function withLock({ withLock: { stock, sold, oversold, handOffs, medianMs, p99Ms } }: Result): string {
  const verdict = `oversold ${oversold}`;
  return [
    `stock ${stock}, sold ${sold}: ${oversold === 0 ? good(verdict) : bad(verdict)}`,
    `${handOffs} hand-offs, from release to the next acquire:`,
    `median ${ms(medianMs)}, p99 ${ms(p99Ms)}`,
  ].join('\n');
}

function killed({ killed: scene }: Result): string {
  if (!scene) return 'skipped: needs processes and a server';
  const { ttlMs, nextAfterMs } = scene;
  return `TTL ${ms(ttlMs)}; next waiter acquired the lock after ${good(ms(nextAfterMs))}`;
}

function stopped({ stopped: scene }: Result): string {
  if (!scene) return 'skipped: needs processes and a server';
  const { refused, token, highest } = scene;
  if (!refused) return bad(`stale write NOT rejected (token ${token})`);
  return `${good('stale write rejected')} by its fencing token:\n${token} < ${highest}`;
}
