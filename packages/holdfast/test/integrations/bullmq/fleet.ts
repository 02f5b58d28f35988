/** Worker processes of one `App`, each behind a proxy, and a record of what their handlers did. */
import { startProxy, startWorker, type TcpProxy, type Worker } from '../../../../testkit/src/index.ts';
import type { App, Data } from './app.ts';

export const PROGRAM = new URL('../programs/bullmq-worker.mjs', import.meta.url);

/** Dead workers are noticed soon, and a busy machine's false alarms fail no job. */
export const QUICK = {
  ttlMs: 3_000,
  lockDuration: 4_000,
  stalledInterval: 1_000,
  maxStalledCount: 9,
  runRetryDelay: 500,
};

/** In ms, by a clock that all processes of the machine share. */
export const now = () => Number(process.hrtime.bigint()) / 1e6;

export interface Member {
  readonly process: Worker;
  readonly link: TcpProxy;
}

export interface Run extends Data {
  readonly id: string;
  readonly member: Member;
  readonly start: number;
  /** `Infinity` while it runs. */
  end: number;
}

export class Fleet implements AsyncDisposable {
  /** Nearly in the order of their starts. */
  readonly runs: Run[] = [];
  private readonly app: App;
  private readonly program: string | URL;
  private readonly cleanUp = new AsyncDisposableStack();

  constructor(app: App, program: string | URL = PROGRAM) {
    this.app = app;
    this.program = program;
  }

  /** @param options those of the program */
  async start(options = {}): Promise<Member> {
    const link = this.cleanUp.use(await startProxy(this.app.server));
    const args = [JSON.stringify({ port: link.port, ...options })];
    const member = { link, process: this.cleanUp.use(startWorker(this.program, { args })) };
    await member.process.waitFor<{ what: string }>(({ what }) => what === 'ready');
    void this.record(member);
    return member;
  }

  /** Resolves with the exit code. */
  async terminate(member: Member): Promise<number | null> {
    process.kill(member.process.pid, 'SIGTERM');
    return (await member.process.exited).code;
  }

  /** The most runs at one time, among those that match. */
  peak(matches: (run: Run) => boolean): number {
    const runs = this.runs.filter(matches);
    const runningAt = (at: number) => runs.filter(({ start, end }) => start <= at && at < end).length;
    return Math.max(0, ...runs.map(({ start }) => runningAt(start)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cleanUp.disposeAsync();
  }

  private async record(member: Member): Promise<void> {
    const open: Run[] = [];
    const exitedAt = member.process.exited.then(now);
    type Report = { what: string; at: number; id: string; data: Data };
    for await (const { what, at, id, data } of member.process.messages as AsyncIterable<Report>) {
      if (what === 'start') {
        const run = { ...data, id, member, start: at / 1e6, end: Infinity };
        open.push(run);
        this.runs.push(run);
      } else if (what === 'end') {
        const index = open.findIndex((run) => run.id === id);
        for (const run of open.splice(index, 1)) run.end = at / 1e6;
      }
    }
    for (const run of open) run.end = await exitedAt;
  }
}
