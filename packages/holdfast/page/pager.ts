/** The controls of a list that is longer than a page: a lock's holders, or its waiters. */
import type { PagePosition } from './data.ts';
import { h, setText } from './dom.ts';

export class Pager {
  readonly element: HTMLElement;
  readonly #find: HTMLInputElement;
  readonly #range = h('span', { role: 'status' });
  readonly #buttons: readonly HTMLElement[];
  #position: PagePosition = { from: 0, size: 1, matching: 0 };
  #from = 0;

  /** @param list how the server calls the list */
  constructor(
    private readonly list: 'holders' | 'queue',
    private readonly noun: string,
    private readonly onChange: () => void,
  ) {
    const hint = `Find a ${noun} by label, host or pid`;
    this.#find = h('input', {
      type: 'text',
      placeholder: hint,
      'aria-label': hint,
      oninput: () => this.#turnTo(0),
    });
    const steps = { First: -Infinity, Previous: -1, Next: 1, Last: Infinity };
    this.#buttons = Object.entries(steps).map(([text, step]) =>
      h(
        'button',
        { class: 'plain', onclick: () => this.#turnTo(this.#after(step)), 'data-step': step },
        text,
      ),
    );
    this.element = h(
      'div',
      { class: 'pager', role: 'group', 'aria-label': `Pages of ${noun}s`, 'data-key': `pager ${list}` },
      this.#find,
      this.#range,
      ...this.#buttons,
    );
  }

  /** The parameters that ask the server for this page. */
  get query(): Record<string, string> {
    return {
      ...(this.#from > 0 && { [`${this.list}From`]: String(this.#from) }),
      ...(this.#find.value !== '' && { [`${this.list}Find`]: this.#find.value }),
    };
  }

  /** Takes the page that the server has sent, which is an earlier one if the list has become shorter. */
  update(position: PagePosition): void {
    const { from, size, matching } = position;
    this.#position = position;
    this.#from = from;
    const isSearching = this.#find.value !== '';
    this.element.hidden = matching <= size && !isSearching;
    const [first, last, all] = [from + 1, Math.min(from + size, matching), matching].map((n) =>
      n.toLocaleString('en'),
    );
    const range = `${first}–${last} of ${all}${isSearching ? ' matching' : ''}`;
    setText(this.#range, matching === 0 ? `No matching ${this.noun}` : range);
    // A disabled button would lose the focus.
    for (const button of this.#buttons)
      button.setAttribute('aria-disabled', String(this.#after(Number(button.dataset.step)) === from));
  }

  /** Where the page begins that is this many pages further on. */
  #after(pages: number): number {
    const { size, matching } = this.#position;
    return Math.max(0, Math.min(this.#from + pages * size, (Math.ceil(matching / size) - 1) * size));
  }

  #turnTo(from: number): void {
    this.#from = from;
    this.onChange();
  }
}
