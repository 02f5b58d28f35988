/** Handles the signals that this process gets. While it waits for the lock they end the wait; later they are passed on to the command. */
import { EXIT } from '../say/exit.ts';
import { note } from '../say/report.ts';
import { signalNumber } from './command.ts';

/** A terminal sends these to its whole foreground process group. The command has its own session, so they are passed on to its whole group. */
const ENDING = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'] as const;
/** These are passed on to the command itself only, since other processes of its group may not handle them, and would end. */
const TELLING = ['SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

interface SignalTarget {
  toGroup(signal: NodeJS.Signals): void;
  toCommand(signal: NodeJS.Signals): void;
}

export class Signals implements Disposable {
  /** The signal that has ended the wait. */
  ended: NodeJS.Signals | undefined;
  readonly #wait = new AbortController();
  #target: SignalTarget | undefined;
  #wentToAll: (signal: NodeJS.Signals) => Promise<boolean> = async () => false;

  constructor() {
    for (const signal of ENDING) process.on(signal, this.#onEnding);
    for (const signal of TELLING) process.on(signal, this.#onTelling);
    // If this process were stopped, it could not renew the lock, and the command would go on without it.
    process.on('SIGTSTP', this.#onStop);
  }

  /** Aborts at a signal that comes before the command has started. */
  get wait(): AbortSignal {
    return this.#wait.signal;
  }

  /** The exit code if a signal has ended the wait: 128 plus its number. */
  get exitCode(): number {
    return EXIT.signal + signalNumber(this.ended ?? '');
  }

  /**
   * @param wentToAll whether the target has got the last signal directly. Then it is not sent again: for many programs, a second SIGTERM
   * means "quit now".
   */
  forwardTo(target: SignalTarget, wentToAll?: (signal: NodeJS.Signals) => Promise<boolean>): void {
    this.#target = target;
    if (wentToAll !== undefined) this.#wentToAll = wentToAll;
  }

  [Symbol.dispose](): void {
    for (const signal of ENDING) process.off(signal, this.#onEnding);
    for (const signal of TELLING) process.off(signal, this.#onTelling);
    process.off('SIGTSTP', this.#onStop);
  }

  readonly #onEnding = async (signal: NodeJS.Signals): Promise<void> => {
    const target = this.#target;
    if (target === undefined) {
      this.ended ??= signal;
      this.#wait.abort();
    } else if (!(await this.#wentToAll(signal))) target.toGroup(signal);
  };

  readonly #onTelling = (signal: NodeJS.Signals): void => this.#target?.toCommand(signal);

  readonly #onStop = (): void =>
    note('not stopped: a stopped holdfast loses the lock while its command runs on');
}
