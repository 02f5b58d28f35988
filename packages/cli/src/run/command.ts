/** The child process that runs under the lock, in its own process group and with inherited stdio. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../format/exit.ts';
import { cannotRun } from './hint.ts';

const POLL_MS = 20;
/** How long to wait after SIGKILL. Only uninterruptible sleep delays the exit. */
const KILL_TIMEOUT_MS = 2_000;

export class Command {
  /** The exit code, or 128 plus the signal number. */
  readonly exited: Promise<number>;
  readonly pid: number;
  readonly #child: ChildProcess;
  #isTerminating = false;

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
    this.exited = exited.then(([code, signal]) =>
      typeof code === 'number' ? code : EXIT.signal + signalNumber(String(signal)),
    );
  }

  signalGroup(signal: NodeJS.Signals): void {
    this.#kill(-this.pid, signal);
  }

  signalCommand(signal: NodeJS.Signals): void {
    if (this.#child.exitCode === null && this.#child.signalCode === null) this.#kill(this.pid, signal);
  }

  /**
   * Sends SIGTERM to the process group, and SIGKILL after `killAfterMs`. Resolves when the group has exited.
   */
  async terminate(killAfterMs: number): Promise<void> {
    // Many programs treat a second SIGTERM as "quit now".
    if (!this.#isTerminating) this.signalGroup('SIGTERM');
    this.#isTerminating = true;
    this.signalGroup('SIGCONT'); // a stopped process would not handle SIGTERM
    if (await this.#waitForExit(killAfterMs)) return;
    this.signalGroup('SIGKILL');
    await this.#waitForExit(KILL_TIMEOUT_MS);
  }

  async #waitForExit(withinMs: number): Promise<boolean> {
    const until = performance.now() + withinMs;
    while (this.#kill(-this.pid, 0)) {
      if (performance.now() >= until) return false;
      await sleep(POLL_MS);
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
