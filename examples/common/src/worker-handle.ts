/* The parent's handle on a worker process. */
import { startWorker, type Worker } from '@holdfast/testkit';
import type { BaseReport, Reports } from './reports.ts';

export class WorkerHandle<Command extends object, R extends BaseReport> {
  readonly name: string;
  private readonly process: Worker;
  private readonly reports: Reports<R>;
  private exitExpected = false;

  /** @param script runs `handleCommands` */
  constructor(name: string, script: URL, reports: Reports<R>) {
    this.name = name;
    this.reports = reports;
    this.process = startWorker(script, { args: [name] });
    void this.listen();
  }

  get pid(): number {
    return this.process.pid;
  }

  send(order: Command): void {
    this.process.send(order);
  }

  stop(): void {
    this.process.stop();
  }

  cont(): void {
    this.process.cont();
  }

  /** SIGKILL. Resolves when the process is gone. */
  async kill(): Promise<void> {
    this.exitExpected = true;
    await this.process.kill9();
  }

  private async listen(): Promise<void> {
    for await (const message of this.process.messages) this.receive(message as R);
    if (this.exitExpected) return;
    const { code, signal } = await this.process.exited;
    this.reports.fail(
      new Error(`worker ${this.name} exited unexpectedly (${signal ?? `exit code ${code}`})`),
    );
  }

  private receive(report: R | ({ is: 'failed'; why: string } & BaseReport)): void {
    if ('why' in report && report.is === 'failed')
      this.reports.fail(new Error(`worker ${this.name} failed: ${report.why}`));
    else this.reports.put(report as R);
  }
}
