/** The child process that runs under the lock, in its own session and with inherited stdio. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { EXIT } from '../format/exit.ts';
import { cannotRun } from './hint.ts';
import { Job, kill } from './job.ts';

export class Command {
  /** The exit code, or 128 plus the signal number. */
  readonly exited: Promise<number>;
  readonly pid: number;
  readonly job: Job;
  readonly #child: ChildProcess;

  /**
   * Resolves when the command runs. Rejects with exit code 127 if it does not exist, and with 126 if it
   * cannot be run.
   * @param onSpawn called synchronously with the pid
   */
  static async start(
    argv: readonly string[],
    env: NodeJS.ProcessEnv,
    onSpawn: (pid: number) => void,
  ): Promise<Command> {
    const [file = '', ...args] = argv;
    const child = spawn(file, args, { stdio: 'inherit', detached: true, env });
    if (child.pid !== undefined) onSpawn(child.pid);
    const exited = once(child, 'exit');
    exited.catch(() => {});
    try {
      await once(child, 'spawn');
    } catch (error) {
      throw cannotRun(file, error as NodeJS.ErrnoException);
    }
    return new Command(child, exited);
  }

  private constructor(child: ChildProcess, exited: Promise<unknown[]>) {
    this.#child = child;
    this.pid = child.pid ?? 0;
    this.job = new Job(this.pid);
    this.exited = exited.then(([code, signal]) =>
      typeof code === 'number' ? code : EXIT.signal + signalNumber(String(signal)),
    );
  }

  /**
   * The signal that has killed the command, if any. Node.js reports a real-time signal, such as SIGRTMIN, as
   * an exit with code 0, so the lock is then released without waiting for the rest of the job.
   */
  get killedBy(): NodeJS.Signals | null {
    return this.#child.signalCode;
  }

  /** Signals the command, but not the rest of its job. */
  signal(signal: NodeJS.Signals): void {
    if (this.#child.exitCode === null && this.killedBy === null) kill(this.pid, signal);
  }
}

export function signalNumber(signal: string): number {
  return constants.signals[signal as NodeJS.Signals] ?? 0;
}
