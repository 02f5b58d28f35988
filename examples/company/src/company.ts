/* Starts, redeploys, kills and pauses the company's processes, and acts as their job queue. */
import { machineNow } from '@holdfast/example-common';
import { startWorker, type Worker } from '@holdfast/testkit';
import { Data } from './data.ts';
import type { Ledger } from './ledger.ts';
import { type Command, DRAIN_MS, PROCESS_COUNTS, type Report, ROLES, type Role } from './protocol.ts';

const SCRIPT = new URL('./worker.js', import.meta.url);
/** Deadline for a graceful shutdown. */
const END_MS = DRAIN_MS + 5_000;

interface Program {
  readonly name: string;
  readonly role: Role;
  readonly process: Worker;
}

export class Company {
  release = 1;
  /** Processes that did not exit after SIGTERM. */
  stuck = 0;
  private programs: readonly Program[] = [];
  private spawned = 0;
  private readonly data = new Data();

  constructor(
    private readonly sentinels: number[],
    private readonly ledger: Ledger,
  ) {}

  async open(): Promise<void> {
    await Promise.all(
      ROLES.flatMap((role) => Array.from({ length: PROCESS_COUNTS[role] }, () => this.spawn(role))),
    );
  }

  /** A rolling deployment: each replacement starts before the old process drains. */
  async deploy(): Promise<void> {
    this.release++;
    for (const old of this.programs) {
      await this.spawn(old.role);
      await this.end(old);
    }
  }

  async crash(): Promise<void> {
    const victim = this.pickRandom();
    this.remove(victim);
    await victim.process.kill9();
    this.ledger.markInactive(victim.name, machineNow());
    await this.spawn(victim.role);
  }

  /** Pauses a random process. */
  async pause(ms: number): Promise<void> {
    const { name, process } = this.pickRandom();
    process.stop();
    this.ledger.markInactive(name, machineNow());
    await new Promise((resolve) => setTimeout(resolve, ms));
    process.cont();
  }

  hurry(on: boolean): void {
    for (const { process } of this.programs) process.send({ do: 'hurry', on } satisfies Command);
  }

  async close(): Promise<void> {
    await Promise.all(this.programs.map((program) => this.end(program)));
  }

  /** Kills all processes, including paused ones. */
  async kill(): Promise<void> {
    await Promise.all(this.programs.map(({ process }) => process.kill9()));
  }

  private async spawn(role: Role): Promise<void> {
    const name = `${role}-${++this.spawned}`;
    const process = startWorker(SCRIPT, { args: [name] });
    const program = { name, role, process };
    process.send({ do: 'start', sentinels: this.sentinels, release: this.release } satisfies Command);
    const ready = new Promise<void>((resolve, reject) => {
      this.listen(program, resolve).then(() => reject(new Error(`${name} ended: ${process.stderr}`)), reject);
    });
    await ready;
    this.programs = [...this.programs, program];
  }

  private async listen({ process, name }: Program, ready: () => void): Promise<void> {
    for await (const message of process.messages) {
      const report = message as Report;
      if (report.is === 'ready') ready();
      if (report.is === 'order') this.deliver(report.lease);
      if (report.is === 'write') {
        const isRefused = !this.data.write(report.what, report.token);
        if (process.running) process.send({ do: 'hear', write: report.write, isRefused } satisfies Command);
        if (isRefused) this.ledger.receive({ is: 'refused', from: name, at: report.at });
      }
      this.ledger.receive(report);
    }
    this.ledger.markInactive(name, machineNow());
  }

  /** Delivers to a payment worker, and duplicates one delivery in five. */
  private deliver(lease: string): void {
    const workers = this.programs.filter(({ role }) => role === 'payments');
    const first = Math.floor(Math.random() * workers.length);
    const count = Math.random() < 0.2 ? 2 : 1;
    for (const { process } of [...workers, ...workers].slice(first, first + count))
      if (process.running) process.send({ do: 'pay', lease } satisfies Command);
  }

  private async end(program: Program): Promise<void> {
    this.remove(program);
    process.kill(program.process.pid, 'SIGTERM');
    const timer = setTimeout(() => {
      this.stuck++;
      void program.process.kill9();
    }, END_MS);
    await program.process.exited;
    clearTimeout(timer);
  }

  private remove(program: Program): void {
    this.programs = this.programs.filter((one) => one !== program);
  }

  private pickRandom(): Program {
    const one = this.programs[Math.floor(Math.random() * this.programs.length)];
    if (one === undefined) throw new Error('no worker is running');
    return one;
  }
}
