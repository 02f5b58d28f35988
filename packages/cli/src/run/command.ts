/** The child process that runs under the lock, in its own process group and with inherited stdio. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../say/exit.ts';
import { cannotRun } from './hint.ts';

const LOOK_MS = 20;
/** How long to wait after SIGKILL. Only uninterruptible sleep delays the exit. */
const BURIED_MS = 2_000;

export class Command {
  /** The exit code, or 128 plus the signal number. */
  readonly ended: Promise<number>;
  readonly pid: number;
  readonly #child: ChildProcess;

  /**
   * Resolves when the command runs. Rejects with exit code 127 if it does not exist, and with 126 if it cannot be run.
   * @param born called synchronously with the pid
   */
  static async start(
    words: readonly string[],
    env: NodeJS.ProcessEnv,
    born: (pid: number) => void,
  ): Promise<Command> {
    const [file = '', ...args] = words;
    const child = spawn(file, args, { stdio: 'inherit', detached: true, env });
    if (child.pid !== undefined) born(child.pid);
    const ended = once(child, 'exit');
    ended.catch(() => {});
    try {
      await once(child, 'spawn');
    } catch (error) {
      throw cannotRun(file, error as NodeJS.ErrnoException);
    }
    return new Command(child, ended);
  }

  private constructor(child: ChildProcess, ended: Promise<unknown[]>) {
    this.#child = child;
    this.pid = child.pid ?? 0;
    this.ended = ended.then(([code, signal]) =>
      typeof code === 'number' ? code : EXIT.signal + signalNumber(String(signal)),
    );
  }

  toGroup(signal: NodeJS.Signals): void {
    this.#kill(-this.pid, signal);
  }

  toCommand(signal: NodeJS.Signals): void {
    if (this.#child.exitCode === null && this.#child.signalCode === null) this.#kill(this.pid, signal);
  }

  /** Sends SIGTERM to the process group, and SIGKILL after `killAfterMs`. Resolves when the group has exited. */
  async end(killAfterMs: number): Promise<void> {
    this.toGroup('SIGTERM');
    this.toGroup('SIGCONT'); // a stopped process would not handle SIGTERM
    if (await this.#gone(killAfterMs)) return;
    this.toGroup('SIGKILL');
    await this.#gone(BURIED_MS);
  }

  async #gone(withinMs: number): Promise<boolean> {
    const until = performance.now() + withinMs;
    while (this.#kill(-this.pid, 0)) {
      if (performance.now() >= until) return false;
      await sleep(LOOK_MS);
    }
    return true;
  }

  /** Returns false if there is no such process. */
  #kill(pid: number, signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(pid, signal);
    } catch (error) {
      // EPERM: the process exists, but now runs as another user.
      return (error as NodeJS.ErrnoException).code === 'EPERM';
    }
  }
}

export function signalNumber(signal: string): number {
  return constants.signals[signal as NodeJS.Signals] ?? 0;
}
