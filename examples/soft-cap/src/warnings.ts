/* Collects the workers' warnings and lost leases. */
import { dim, type Output } from '@holdfast/example-common';
import { CONFIGURED, type Report } from './protocol.ts';

const CODE = 'HOLDFAST_LIMIT_DIFFERS';
const WIDTH = 72;

export class Warnings {
  /** Leases that ended while a query ran. */
  lost = 0;
  /** The message of the first warning. */
  first = '';
  private readonly told: string[] = [];
  private readonly output: Output;

  constructor(output: Output) {
    this.output = output;
  }

  see(report: Report): void {
    if (report.is === 'lost') this.lost++;
    if (report.is === 'warned' && report.code === CODE) this.limitDiffers(report.from, report.message);
  }

  /** The number of limit mismatch warnings for this worker. */
  times(worker: string): number {
    return this.told.filter((each) => each === worker).length;
  }

  private limitDiffers(worker: string, message: string): void {
    this.told.push(worker);
    const who = `   ${worker} was started with limit ${CONFIGURED[worker]}`;
    if (this.first) this.output.print(`${who}, and gets the same warning once.`);
    else this.output.print(`${who}. It gets one warning event:`, ...wrapped(message));
    this.first ||= message;
  }
}

function wrapped(text: string): string[] {
  const lines = text.match(new RegExp(`\\S.{0,${WIDTH - 1}}(?=\\s|$)`, 'g')) ?? [];
  return lines.map((line) => dim(`     ${line}`));
}
