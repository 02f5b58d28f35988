/** The keyboard. The keys that scroll go to the list while it has the focus, and otherwise to the open view. */
import type { List } from './list.ts';
import type { Router } from './route.ts';

interface Page {
  readonly router: Router;
  readonly list: List;
  readonly search: HTMLInputElement;
  /** The element of a lock's page or of the graph, if one is open. */
  readonly openView: () => HTMLElement | undefined;
  /** Closes a view that hides the list. */
  readonly showList: () => void;
}

const PAGE_ROWS = 10;
/** By how many rows each key moves the selection. */
const STEPS: Readonly<Record<string, number | undefined>> = {
  ArrowDown: 1,
  ArrowUp: -1,
  PageDown: PAGE_ROWS,
  PageUp: -PAGE_ROWS,
  Home: -Infinity,
  End: Infinity,
};

export function listenToKeys(page: Page): void {
  document.addEventListener('keydown', (event) => {
    // An input method, as for Japanese, uses Enter and the arrows itself.
    const { key, ctrlKey, metaKey, altKey, isComposing } = event;
    if (ctrlKey || metaKey || altKey || isComposing || document.querySelector('dialog[open]')) return;
    const target = event.target as Element;
    const action = target === page.search ? inSearch(event, page) : elsewhere(key, target, page);
    if (action === undefined) return;
    event.preventDefault();
    action();
  });
}

function inSearch({ key, shiftKey }: KeyboardEvent, page: Page): (() => void) | undefined {
  if (key === 'Enter') return () => (shiftKey ? page.list.openTyped() : page.list.openChosen());
  if (key === 'Escape') return () => (page.openView() ?? page.list.element).focus();
  // Home and End move the caret.
  const step = STEPS[key];
  if (step === undefined || !Number.isFinite(step)) return undefined;
  return () => {
    page.showList();
    page.list.move(step);
  };
}

function elsewhere(key: string, target: Element, page: Page): (() => void) | undefined {
  const { router, list, search } = page;
  if (target.closest('input, select')) return undefined;
  if (key === '/') return () => search.select();
  if (key === 'g') return () => router.go({ view: 'waits' });
  if (key === 'Escape') return () => router.go({ view: 'list' });
  const view = page.openView();
  if (view !== undefined && target !== list.element && key in STEPS) {
    // The browser scrolls whatever has the focus once this event has been handled.
    if (!view.contains(target)) view.focus();
    return undefined;
  }
  if (list.element.clientHeight === 0) return undefined;
  if (key === 'Enter') return target.closest('button, a') ? undefined : () => list.openChosen();
  const step = key === 'j' ? 1 : key === 'k' ? -1 : STEPS[key];
  if (step === undefined) return undefined;
  return () => {
    list.element.focus();
    list.move(step);
  };
}
