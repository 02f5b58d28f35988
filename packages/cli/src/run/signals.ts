/** Signals abort the wait for the lock. Once the command has started, they are forwarded to it. */
import { EXIT } from '../say/exit.ts';
import { note } from '../say/report.ts';
import { signalNumber } from './command.ts';

/** Forwarded to the command's whole process group, as a terminal would do if the command were in its session. */
const ENDING = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'] as const;
/** Forwarded to the command only: they would kill children that do not handle them. */
const TELLING = ['SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

interface SignalTarget {
  toGroup(signal: NodeJS.Signals): void;
  toCommand(signal: NodeJS.Signals): void;
}

export class Signals implements Disposable {
  /** The signal that interrupted the wait. */
  ended: NodeJS.Signals | undefined;
  readonly #wait = new AbortController();
  #target: SignalTarget | undefined;
  #wentToAll: (signal: NodeJS.Signals) => Promise<boolean> = async () => false;

  constructor() {
    for (const signal of ENDING) process.on(signal, this.#onEnding);
    for (const signal of TELLING) process.on(signal, this.#onTelling);
    // A suspended process cannot renew, and the command would keep running without the lock.
    process.on('SIGTSTP', this.#onStop);
  }

  /** Aborts on a signal that arrives before the command starts. */
  get wait(): AbortSignal {
    return this.#wait.signal;
  }

  /** 128 plus the number of the signal that interrupted the wait. */
  get exitCode(): number {
    return EXIT.signal + signalNumber(this.ended ?? '');
  }

  /** @param wentToAll whether the target has already received the signal. Many programs treat a second SIGTERM as "quit now". */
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
    note('ignoring SIGTSTP: if suspended, holdfast would lose the lock while the command keeps running');
}
