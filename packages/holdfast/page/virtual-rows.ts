/**
 * A scrolling list that has only its visible rows in the DOM. Rows wrap their texts, so each is measured when
 * it is drawn. Until then it is taken to have the least height.
 */
import { h } from './dom.ts';
import { patchChildren } from './patch.ts';

/** The `min-height` of a row in the style sheet. */
const ROW_PX = 52;
const OVERSCAN = 6;

export class VirtualRows<T extends { readonly name: string }> {
  readonly element = h('div', { class: 'all' });
  #items: readonly T[] = [];
  #heights = new Map<string, number>();

  constructor(
    private readonly scroller: HTMLElement,
    private readonly rowOf: (item: T, at: number) => HTMLElement,
  ) {}

  set(items: readonly T[]): void {
    this.#items = items;
    if (this.#heights.size > items.length)
      this.#heights = new Map(items.map((item) => [item.name, this.#heightOf(item)]));
  }

  /** Scrolls as little as it takes to show a row. */
  reveal(at: number): void {
    const row = () => this.element.querySelector(`[aria-posinset="${at + 1}"]`);
    if (row() === null) this.scroller.scrollTop = this.#heightBetween(0, at);
    this.draw();
    row()?.scrollIntoView({ block: 'nearest' });
  }

  draw(): void {
    const { scrollTop, scrollHeight, clientHeight } = this.scroller;
    if (clientHeight === 0) return;
    const isAtEnd = scrollTop > 0 && scrollTop + clientHeight >= scrollHeight - 1;
    const inView = Math.ceil(clientHeight / ROW_PX);
    // If the list has become shorter, the browser has yet to scroll back.
    const first = Math.min(this.#indexAt(scrollTop), Math.max(0, this.#items.length - inView));
    const from = Math.max(0, first - OVERSCAN);
    const items = this.#items.slice(from, first + inView + OVERSCAN);
    const assumedPx = this.#heightBetween(from, first);
    this.element.style.height = `${this.#heightBetween(0, this.#items.length)}px`;
    this.element.style.paddingTop = `${this.#heightBetween(0, from)}px`;
    patchChildren(this.element, ...items.map((item, i) => this.rowOf(item, from + i)));
    for (const [i, { name }] of items.entries())
      this.#heights.set(name, this.element.children[i]?.getBoundingClientRect().height ?? ROW_PX);
    this.element.style.height = `${this.#heightBetween(0, this.#items.length)}px`;
    // Rows above the visible ones may have turned out taller, which must not move what the user looks at.
    const shiftPx = this.#heightBetween(from, first) - assumedPx;
    if (isAtEnd && this.scroller.scrollHeight > scrollHeight && shiftPx > 0)
      this.scroller.scrollTop = this.scroller.scrollHeight;
    else if (shiftPx !== 0) this.scroller.scrollTop = scrollTop + shiftPx;
  }

  #heightOf({ name }: T): number {
    return this.#heights.get(name) ?? ROW_PX;
  }

  #heightBetween(from: number, to: number): number {
    return this.#items.slice(from, to).reduce((sum, item) => sum + this.#heightOf(item), 0);
  }

  #indexAt(y: number): number {
    let bottom = 0;
    for (const [i, item] of this.#items.entries()) {
      bottom += this.#heightOf(item);
      if (bottom > y) return i;
    }
    return this.#items.length;
  }
}
