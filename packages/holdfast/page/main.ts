/** The page that `holdfast ui` and `holdfast/ui` serve: what is held, who waits, one lock alone. It is built by scripts/generate-page.mjs. */
import { type Change, Data, settings } from './data.ts';
import { h, say } from './dom.ts';
import { type Filter, List, type Sort } from './list.ts';
import { LockView } from './lock.ts';
import { follow } from './server.ts';
import { WaitsView } from './waits.ts';
import { counted } from './format.ts';

interface View {
  readonly element: HTMLElement;
  draw(): void;
  end(): void;
}

const DRAW_MS = 500;
const PAGE_ROWS = 10;

const data = new Data();
const home = () => go('');
const open = (name: string) => go(`#/lock/${encodeURIComponent(name)}`);
const list = new List(data, open);
let view: View | undefined;

const live = h('span', { class: 'live', role: 'status' }, 'connecting');
const search = h('input', {
  type: 'search',
  placeholder: 'Search name, host or label   /',
  'aria-label': 'Search',
  oninput: () => {
    list.search = search.value;
    list.element.scrollTop = 0;
    list.update();
  },
});
const FILTERS: readonly (readonly [Filter, string])[] = [
  ['all', 'held'],
  ['waiting', 'waited for'],
  ['silent', 'without renewal'],
];
const tiles = FILTERS.map(([filter, what]) =>
  h(
    'button',
    { class: `tile of-${filter}`, onclick: () => choose(filter) },
    h('b', {}, '–'),
    h('span', {}, what),
  ),
);
const waitsTile = h(
  'button',
  { class: 'tile of-waits', onclick: () => go('#/waits'), title: 'g' },
  h('b', {}, '⇢'),
  h('span', {}, 'who waits for whom'),
);
const sorts = h(
  'select',
  {
    'aria-label': 'Order',
    onchange: () => {
      list.sort = sorts.value as Sort;
      list.update();
    },
  },
  h('option', { value: 'name' }, 'by name'),
  h('option', { value: 'held' }, 'held longest'),
  h('option', { value: 'waiting' }, 'most waited for'),
);
const count = h('span', { class: 'dim' });
const side = h('div', { class: 'side' });

document.body.append(
  h('header', {}, h('h1', {}, 'Holdfast'), h('span', { class: 'server' }, settings.title), live, search),
  h('nav', { 'aria-label': 'What is shown' }, ...tiles, waitsTile),
  h(
    'main',
    {},
    h('section', { class: 'all-locks' }, h('div', { class: 'bar' }, count, sorts), list.element),
    side,
  ),
  h(
    'footer',
    {},
    h('kbd', {}, '/'),
    ' search ',
    h('kbd', {}, '↑'),
    h('kbd', {}, '↓'),
    ' choose ',
    h('kbd', {}, 'Enter'),
    ' open ',
    h('kbd', {}, 'Esc'),
    ' back ',
    h('kbd', {}, 'g'),
    ' who waits for whom',
  ),
);

function go(hash: string): void {
  if (hash === '') history.pushState(null, '', location.pathname + location.search);
  else location.hash = hash;
  route();
}

function choose(filter: Filter): void {
  list.filter = filter;
  if (view instanceof WaitsView) home();
  list.element.scrollTop = 0;
  list.update();
  draw();
}

function route(): void {
  const [, encoded] = /^#\/lock\/(.+)$/.exec(location.hash) ?? [];
  const waits = location.hash === '#/waits';
  view?.end();
  view = undefined;
  if (encoded !== undefined) {
    list.selected = decodeURIComponent(encoded);
    view = new LockView(data, list.selected, home);
  } else if (waits) view = new WaitsView(open);
  side.replaceChildren(...(view === undefined ? [] : [view.element]));
  document.body.dataset.view = waits ? 'waits' : encoded === undefined ? 'list' : 'lock';
  draw();
}

function draw(): void {
  const rows = [...data.rows.values()];
  const numbers = [
    rows.filter(({ held }) => held > 0).length,
    rows.filter(({ waiting }) => waiting > 0).length,
    rows.filter(({ silent }) => silent).length + (data.last?.lost.length ?? 0),
  ];
  for (const [i, tile] of tiles.entries()) {
    if (tile.firstElementChild) say(tile.firstElementChild, (numbers[i] ?? 0).toLocaleString('en'));
    tile.setAttribute(
      'aria-pressed',
      String(FILTERS[i]?.[0] === list.filter && !(view instanceof WaitsView)),
    );
    tile.dataset.any = String((numbers[i] ?? 0) > 0);
  }
  waitsTile.setAttribute('aria-pressed', String(view instanceof WaitsView));
  const part = data.last?.cut
    ? ', and there are more than this page follows'
    : data.last?.complete
      ? ''
      : ', still looking';
  say(count, `${counted(list.rows.length, 'name')}${part}`);
  list.draw();
  view?.draw();
}

const KEYS: Readonly<Record<string, (() => void) | undefined>> = {
  '/': () => search.select(),
  g: () => go('#/waits'),
  j: () => list.move(1),
  k: () => list.move(-1),
  ArrowDown: () => list.move(1),
  ArrowUp: () => list.move(-1),
  PageDown: () => list.move(PAGE_ROWS),
  PageUp: () => list.move(-PAGE_ROWS),
  Home: () => list.move(-Infinity),
  End: () => list.move(Infinity),
  Enter: () => list.chosen !== undefined && open(list.chosen),
  Escape: home,
};

document.addEventListener('keydown', (event) => {
  const { key, target, ctrlKey, metaKey, altKey } = event;
  if (ctrlKey || metaKey || altKey || document.querySelector('dialog[open]')) return;
  const typing = target === search;
  if (typing && key === 'Escape') search.blur();
  // Letters are typed, and Enter presses the button that has the focus.
  const ours = typing
    ? /^(?:Arrow(?:Down|Up)|Enter)$/.test(key)
    : !(key === 'Enter' && (target as Element).closest('button, a, g, select'));
  if (!ours || (target as Element).closest('select') || KEYS[key] === undefined) return;
  event.preventDefault();
  KEYS[key]();
});
window.addEventListener('hashchange', route);
window.addEventListener('popstate', route);

follow('', {
  event: (value) => {
    const change = value as Change;
    data.take(change);
    tell(change.problem);
    list.update();
    draw();
  },
  problem: tell,
});

function tell(problem: string | undefined): void {
  live.dataset.state = problem === undefined ? 'live' : 'down';
  const every = Math.round((data.last?.everyMs ?? 1_000) / 1_000);
  say(live, problem ?? (every > 1 ? `live, every ${every} s` : 'live'));
}

setInterval(draw, DRAW_MS);
route();
