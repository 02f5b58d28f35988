/** Signals abort the wait for the lock. Once the command has started, they are forwarded to it. */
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
   * Whether a signal has ended the command. One that handles the signal may exit with any code, and one that
   * does not may die of a broadcast before that reaches this process.
   */
  get haveStoppedCommand(): boolean {
    const killedBy = this.#target?.killedBy;
    return this.#wasAskedToStop || [...JOB_SIGNALS, ...COMMAND_SIGNALS].some((one) => one === killedBy);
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

  readonly #onCommandSignal = (signal: NodeJS.Signals): void => this.#target?.signal(signal);

  readonly #onStop = (): void =>
    note('ignoring SIGTSTP: if suspended, holdfast would lose the lock while the command keeps running');
}
