/** Signals abort the wait for the lock. Once the command has started, they are forwarded to it. */
import { isatty } from 'node:tty';
import { EXIT } from '../format/exit.ts';
import { note } from '../format/report.ts';
import { type Command, signalNumber } from './command.ts';

/** Forwarded to the whole job, as a terminal would do if the command were in its session. */
const JOB_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'] as const;
/** Forwarded to the command only: they would kill children that do not handle them. */
const COMMAND_SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

export class Signals implements Disposable {
  /** The signal that interrupted the wait. */
  interruptedBy: NodeJS.Signals | undefined;
  readonly #wait = new AbortController();
  #target: Command | undefined;
  #wasAskedToStop = false;
  #wasBroadcast: (signal: NodeJS.Signals) => Promise<boolean> = async () => false;

  constructor() {
    for (const signal of JOB_SIGNALS) process.on(signal, this.#onJobSignal);
    for (const signal of COMMAND_SIGNALS) process.on(signal, this.#onCommandSignal);
    process.once('SIGINT', this.#onInterrupt);
    // A suspended process cannot renew, and the command would keep running without the lock.
    process.on('SIGTSTP', this.#onStop);
  }

  /** Aborts on a signal that arrives before the command starts. */
  get wait(): AbortSignal {
    return this.#wait.signal;
  }

  /** 128 plus the number of the signal that interrupted the wait. */
  get exitCode(): number {
    return EXIT.signal + signalNumber(this.interruptedBy ?? '');
  }

  /**
   * Whether a signal has ended the command. One that handles a forwarded signal may exit with any code, and
   * a signal may also come from elsewhere, such as the out-of-memory killer.
   */
  get haveStoppedCommand(): boolean {
    return this.#wasAskedToStop || Boolean(this.#target?.killedBy);
  }

  /**
   * @param wasBroadcast whether the target has already received the signal. Many programs treat a second
   *   SIGTERM as "quit now".
   */
  forwardTo(target: Command, wasBroadcast?: (signal: NodeJS.Signals) => Promise<boolean>): void {
    this.#target = target;
    if (wasBroadcast !== undefined) this.#wasBroadcast = wasBroadcast;
  }

  [Symbol.dispose](): void {
    for (const signal of JOB_SIGNALS) process.off(signal, this.#onJobSignal);
    for (const signal of COMMAND_SIGNALS) process.off(signal, this.#onCommandSignal);
    process.off('SIGINT', this.#onInterrupt);
    process.off('SIGTSTP', this.#onStop);
  }

  readonly #onJobSignal = async (signal: NodeJS.Signals): Promise<void> => {
    const target = this.#target;
    this.#wasAskedToStop = true;
    if (target === undefined) {
      this.interruptedBy ??= signal;
      this.#wait.abort();
    } else if (!(await this.#wasBroadcast(signal))) target.job.signal(signal);
  };

  /**
   * Ctrl-C on a terminal also has to stop the calling script during the wait, or if the command turns it into
   * exit code 130. Elsewhere, the program that sent the signal expects that exit code.
   */
  readonly #onInterrupt = (): void => {
    process.once('exit', (code) => {
      if (code !== EXIT.signal + signalNumber('SIGINT')) return;
      if (this.#target?.killedBy === 'SIGINT' || [0, 1, 2].some(isatty)) dieOfSigint();
    });
  };

  readonly #onCommandSignal = (signal: NodeJS.Signals): void => this.#target?.signal(signal);

  readonly #onStop = (): void =>
    note('ignoring SIGTSTP: if suspended, holdfast would lose the lock while the command keeps running');
}

interface StdioStream {
  readonly _handle?: { setBlocking?(isBlocking: boolean): void };
}

/**
 * Dies of SIGINT instead of exiting with 130. A shell reports both as 130, but bash takes an exit to mean that
 * Ctrl-C was handled, and continues its script. PID 1 is immune to the signal, and exits as usual.
 */
function dieOfSigint(): void {
  // Node.js makes pipes non-blocking for all processes that share them, and undoes that only when it exits.
  for (const stream of [process.stdout, process.stderr] as StdioStream[]) stream._handle?.setBlocking?.(true);
  process.removeAllListeners('SIGINT');
  process.kill(process.pid, 'SIGINT');
}
