/** Makes Enter in the search box wait for the results of the text that is in it. */
/// <reference lib="dom" />

const searchBox = () => document.querySelector<HTMLInputElement>('#localsearch-input');

/**
 * VitePress searches 200 ms after the last key, and only once its index has loaded. Until then, Enter would
 * open a result of the previous search, or do nothing.
 */
export function deferEarlyEnter(): void {
  // The dialog gets a new box each time that it opens, and then starts without results.
  const lastSearched = new WeakMap<HTMLInputElement, string>();
  const entered = new WeakMap<HTMLInputElement, string>();

  function defer(event: KeyboardEvent): void {
    const box = searchBox();
    if (event.key !== 'Enter' || event.isComposing || !box || event.target !== box) return;
    if (lastSearched.get(box) === box.value) return;
    event.preventDefault();
    event.stopPropagation();
    entered.set(box, box.value);
  }
  addEventListener('keydown', defer, { capture: true });

  // `tokenize` sends this event as a search begins. The list has its results by the next task.
  addEventListener('searched', (event) => {
    const box = searchBox();
    if (!box) return;
    const query = (event as CustomEvent<string>).detail;
    lastSearched.set(box, query);
    if (entered.get(box) === query)
      setTimeout(() => box.dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter', bubbles: true })));
    entered.delete(box);
  });
}
