/**
 * Finds locks by their names, and by any process that holds them or waits for them. A row names only one
 * holder, so the others are fetched while there is a search.
 */
import { fold, searchTextOf, wordsOf } from '../src/integrations/ui/search.ts';
import type { Data, Directory, Events, ProcessInfo, Row } from './data.ts';
import { follow } from './server.ts';

const PAUSE_MS = 1_000;

interface Match {
  /** Set if the row was found through a process that it does not name. */
  readonly through?: { readonly info: ProcessInfo; readonly role: 'holders' | 'waiters' };
  /** Set if the search is the whole label of a holder or waiter. */
  readonly isLabel?: boolean;
}

export class Search {
  text = '';
  /** Why some holders and waiters have not been searched, if that is so. */
  gap: string | undefined;
  /** Whether the holders and waiters have yet to arrive. */
  isPending = false;
  #words: readonly string[] = [];
  #locks = new Map<string, Directory['locks'][number]>();
  #people = new Map<string, ProcessInfo>();
  /** The text in which a row or a process is searched. */
  readonly #texts = new WeakMap<Row | ProcessInfo, string>();
  #end: (() => void) | undefined;

  constructor(
    private readonly data: Data,
    private readonly onChange: () => void,
  ) {}

  set(text: string): void {
    this.text = text;
    this.#words = wordsOf(text);
    if (this.#words.length > 0) {
      if (this.#end !== undefined) return;
      this.gap = 'searching holders and waiters…';
      this.isPending = true;
      this.#read();
      return;
    }
    this.#end?.();
    this.#end = this.gap = undefined;
    this.isPending = false;
    this.#locks.clear();
  }

  /** Each word has to be in the lock's name, or else in one and the same process. */
  match(row: Row): Match | undefined {
    if (this.#words.length === 0) return {};
    const words = this.#words.filter((word) => !this.#textOf(row).includes(word));
    const label = this.text.trim();
    const byLabel = this.#findProcess(row, (info) => info.label === label);
    if (byLabel !== undefined) return { ...byLabel, isLabel: true };
    if (words.length === 0) return {};
    return this.#findProcess(row, (info) => words.every((word) => this.#textOf(info).includes(word)));
  }

  #findProcess({ name, clientId }: Row, isMatch: (info: ProcessInfo) => boolean): Match | undefined {
    if (clientId !== '' && isMatch(this.data.who(clientId))) return {};
    for (const role of ['holders', 'waiters'] as const) {
      const clientIds = this.#locks.get(name)?.[role] ?? [];
      const info = clientIds.map((id) => this.#people.get(id)).find((one) => one && isMatch(one));
      if (info !== undefined) return { through: { info, role } };
    }
    return undefined;
  }

  #textOf(one: Row | ProcessInfo): string {
    const text = this.#texts.get(one) ?? ('name' in one ? fold(one.name) : searchTextOf(one));
    this.#texts.set(one, text);
    return text;
  }

  /** Disconnects after each reply, because browsers allow only six connections per server. */
  #read(): void {
    const problem = (text: string) => {
      this.gap = `holders and waiters could not be searched: ${text}`;
      this.isPending = false;
      this.onChange();
    };
    const event = (directory: Events['processes']) => {
      this.#end?.();
      const timer = setTimeout(() => this.#read(), this.data.last?.everyMs ?? PAUSE_MS);
      this.#end = () => clearTimeout(timer);
      if ('problem' in directory) return problem(directory.problem);
      this.gap = undefined;
      this.isPending = false;
      this.#locks = new Map(directory.locks.map((lock) => [lock.name, lock]));
      this.#people = new Map(directory.people.map((info) => [info.clientId, info]));
      this.onChange();
    };
    this.#end = follow('?processes', { event, problem });
  }
}
