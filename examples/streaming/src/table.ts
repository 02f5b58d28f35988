/* The summary table. */
import { bad, good, ms, number } from '@holdfast/example-common';
import Table from 'cli-table3';
import type { Result } from './result.ts';

/** 80 columns with the borders. */
const WIDTHS = [17, 60];

export function summaryTable(result: Result): string {
  const table = new Table({ style: { head: [], border: [] }, colWidths: WIDTHS });
  table.push(
    ['connections', connections(result)],
    ['one leaves', handedOver(result)],
    ['cut off', cutOff(result)],
    ['killed', killed(result)],
    ['one stays', kept(result)],
    ['at the end', end(result)],
  );
  return table.toString();
}

function connections({ seats, subscribers, connections: { maxOpen, total } }: Result): string {
  const verdict = `never more than ${maxOpen} at once`;
  const paint = maxOpen <= seats ? good : bad;
  return `${subscribers} subscribers, ${seats} slots, ${total} connections:\n${paint(verdict)}, counted by the stream server`;
}

function handedOver({ handedOver: { nextAfterMs }, returned }: Result): string {
  const times = `${good(ms(nextAfterMs))} and ${good(ms(returned.nextAfterMs))}`;
  return `next waiter got the slot after ${times}`;
}

function cutOff({ cutOff: { leaseEndsAfterMs, toldAfterMs, closedAfterMs, nextAfterMs } }: Result): string {
  return [
    `lease expired after ${ms(leaseEndsAfterMs)}, notified after ${good(ms(toldAfterMs))},`,
    `closed after ${good(ms(closedAfterMs))}, next waiter admitted after ${ms(nextAfterMs)}`,
  ].join('\n');
}

function killed({ killed: { nextAfterMs }, ttlMs }: Result): string {
  return `TTL ${ms(ttlMs)}; next waiter got the slot after ${good(ms(nextAfterMs))}`;
}

function kept({ kept: { ttls, renewals, sameToken, events, missed } }: Result): string {
  const verdict = sameToken ? good('one lease') : bad('more than one lease');
  return [
    `${verdict} for ${number(ttls, 1)} TTLs, ${renewals} renewals`,
    `${events} prices received, ${missed} missed`,
  ].join('\n');
}

function end({ end: { held, waiting, allAtOnce }, seats }: Result): string {
  const all = allAtOnce ? good(`all ${seats} at once`) : bad(`not all ${seats} at once`);
  return `${held} held, ${waiting} waiting; then ${all} in one call`;
}
