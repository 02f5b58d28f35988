/**
 * What the page shows, kept in the URL's fragment so that it survives a reload: `#/lock/NAME`, `#/waits` or
 * `#/`, followed by the list's settings, as in `?q=billing&filter=waiting`. Each view, and each open dialog,
 * has its own entry in the browser's history.
 */

const FILTERS = ['all', 'waiting', 'silent'] as const;
const SORTS = ['waiting', 'name', 'held'] as const;
export type Filter = (typeof FILTERS)[number];
export type Sort = (typeof SORTS)[number];

export interface Route {
  readonly view: 'list' | 'lock' | 'waits';
  /** The lock that is open, or `''`. */
  readonly name: string;
  readonly search: string;
  readonly filter: Filter;
  readonly sort: Sort;
}

/** The `history.state` of a dialog's entry. */
const DIALOG = 'dialog';

export function isSameView(a: Route, b: Route): boolean {
  return a.view === b.view && a.name === b.name;
}

/** Decodes what it can. A URL that was typed by hand may have a `%` that stands for itself. */
export function decodeLeniently(text: string): string {
  return text.replace(/(?:%[\da-f]{2})+/gi, (escapes) => {
    try {
      return decodeURIComponent(escapes);
    } catch {
      return escapes;
    }
  });
}

function parse(hash: string): Route {
  const [path = '', settings] = hash.split(/\?(?=(?:q|filter|sort)=)/);
  const query = new URLSearchParams(settings);
  const name = decodeLeniently(/^#\/lock\/(.+)$/.exec(path)?.[1] ?? '');
  return {
    view: name !== '' ? 'lock' : path === '#/waits' ? 'waits' : 'list',
    name,
    search: query.get('q') ?? '',
    filter: FILTERS.find((one) => one === query.get('filter')) ?? FILTERS[0],
    sort: SORTS.find((one) => one === query.get('sort')) ?? SORTS[0],
  };
}

function urlOf({ view, name, search, filter, sort }: Route): string {
  const query = new URLSearchParams({
    ...(search !== '' && { q: search }),
    ...(filter !== FILTERS[0] && { filter }),
    ...(sort !== SORTS[0] && { sort }),
  }).toString();
  const path = { list: '', waits: 'waits', lock: `lock/${encodeURIComponent(name.toWellFormed())}` }[view];
  const hash = path + (query && `?${query}`);
  return location.pathname + location.search + (hash && `#/${hash}`);
}

export class Router {
  route = parse(location.hash);
  #dialog: HTMLDialogElement | undefined;
  /** Set while the browser leaves the entry of a closed dialog, which it does asynchronously. */
  #isGoingBack = false;

  constructor(private readonly onChange: (previous: Route) => void) {
    // After a reload or a step forward, a dialog's entry has no dialog.
    history.replaceState(null, '');
    window.addEventListener('popstate', () => {
      if (this.#isGoingBack) {
        this.#isGoingBack = false;
        return this.#updateHistory();
      }
      history.replaceState(null, '');
      this.#dialog?.close();
      this.#show(parse(location.hash));
    });
  }

  go(change: Partial<Route>): void {
    this.#show({ ...this.route, ...(change.view && { name: '' }), ...change });
    this.#updateHistory();
  }

  /** Opens a dialog that Back closes. */
  showModal(dialog: HTMLDialogElement): void {
    this.#dialog = dialog;
    dialog.addEventListener('close', () => {
      dialog.remove();
      if (this.#dialog === dialog) this.#dialog = undefined;
      this.#updateHistory();
    });
    document.body.append(dialog);
    dialog.showModal();
    this.#updateHistory();
  }

  #show(route: Route): void {
    const previous = this.route;
    this.route = route;
    this.onChange(previous);
  }

  #updateHistory(): void {
    if (this.#isGoingBack) return;
    const isOpen = this.#dialog?.open === true;
    if (history.state === DIALOG) {
      this.#isGoingBack = !isOpen;
      if (!isOpen) history.back();
      return;
    }
    const method = isSameView(parse(location.hash), this.route) ? 'replaceState' : 'pushState';
    history[method](null, '', urlOf(this.route));
    if (isOpen) history.pushState(DIALOG, '');
  }
}
