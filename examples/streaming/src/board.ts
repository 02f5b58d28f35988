/* The live status block. */
import { dim, good, machineNow, number, paint } from '@holdfast/example-common';
import type { Connection, Monitor } from './monitor.ts';
import { type Report, SEATS } from './protocol.ts';

export class Board {
  ttlMs = 1;
  /** In request order. */
  readonly asked: string[] = [];
  /** In grant order. */
  readonly seated: string[] = [];

  see(report: Report): void {
    if (report.is === 'seated') this.seated.push(report.from);
  }

  block(monitor: Monitor): string[] {
    const open = monitor.open;
    const seats = Array.from({ length: SEATS.limit }, (_, seat) => seat);
    const waiting = this.asked.slice(this.seated.length).join(' ') || '-';
    return [
      ...seats.map((seat) => seatLine(seat, open, this.ttlMs)),
      `  waiting  ${paint('yellow', waiting)}`,
      `  ${open.length} connections, never more than ${monitor.maxOpen}`,
    ];
  }
}

function seatLine(seat: number, open: readonly Connection[], ttlMs: number): string {
  const here = open.find((connection) => connection.seat === seat);
  if (!here) return `  slot ${seat}   ${dim('free')}`;
  const ttls = (machineNow() - here.openedAt) / ttlMs;
  const length = `${number(ttls, 1).padStart(5)} TTLs ${String(here.sent).padStart(5)} prices `;
  return `  slot ${seat}   ${good(here.subscriber)} ${length}${paint('cyan', '▪'.repeat(Math.round(ttls * 2)))}`;
}
