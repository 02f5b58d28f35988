/** Reports on stderr how far a long scan has come. */
import { note } from '../format/report.ts';
import { truncate } from '../format/width.ts';

/** A terminal has one line that is overwritten. A log gets a line for each report, unless it is JSON. */
const TERMINAL_MS = 200;
const LOG_MS = 5_000;
const CLEAR_LINE = '\r\u001b[K';

export class Progress implements Disposable {
  private readonly isTerminal = process.stderr.isTTY === true;
  private reported = 0;
  private reportedAt = performance.now();

  /** @param total the number of keys on the server, if it is known */
  constructor(
    private readonly server: string,
    private readonly total: number | undefined,
    private readonly json: boolean,
  ) {}

  update(looked: number): void {
    if (this.json && !this.isTerminal) return;
    if (performance.now() - this.reportedAt < (this.isTerminal ? TERMINAL_MS : LOG_MS)) return;
    this.reportedAt = performance.now();
    this.reported = looked;
    const of = this.total === undefined ? '' : ` of ${Math.max(looked, this.total)}`;
    const text = `scanned ${looked}${of} keys on ${this.server}`;
    if (!this.isTerminal) note(text);
    else process.stderr.write(CLEAR_LINE + truncate(`holdfast: ${text}`, (process.stderr.columns || 80) - 1));
  }

  [Symbol.dispose](): void {
    if (this.isTerminal && this.reported > 0) process.stderr.write(CLEAR_LINE);
  }
}
