/* The table at the end. */
import { bad, good, ms, number } from '@holdfast/example-common';
import Table from 'cli-table3';
import type { Phase, Result } from './result.ts';

const HEAD = [
  '',
  'done',
  'overlaps',
  'stale writes\nrejected',
  'leases\nlost',
  'longest\nwait',
  'unexplained\nwaits',
];

export function summaryTable({ phases, stuck, limit }: Result): string {
  const table = new Table({ head: HEAD, style: { head: [], border: [] } });
  for (const phase of phases) table.push(row(phase));
  const orders = phases.reduce((sum, phase) => sum + phase.orders, 0);
  const twice = phases.reduce((sum, phase) => sum + phase.twice, 0);
  return `${table.toString()}
${number(orders)} orders went from the API to a payment worker; ${number(twice)} of them were delivered twice, or too late, and skipped.
Processes that did not exit: ${stuck}. The bank's limit after the last deployment: ${limit}.`;
}

function row({
  name,
  works,
  overlaps,
  forgets,
  refusedWrites,
  lost,
  longestWaitMs,
  unexplainedWaits,
}: Phase) {
  const none = (count: number) => (count === 0 ? good('0') : bad(String(count)));
  const overlap = forgets && overlaps > 0 ? `${overlaps} *` : none(overlaps);
  return [
    name,
    number(works),
    overlap,
    String(refusedWrites),
    String(lost),
    ms(longestWaitMs),
    none(unexplainedWaits),
  ];
}
