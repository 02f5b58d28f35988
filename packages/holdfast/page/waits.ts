/** Who waits for whom, as a drawing: processes, the locks that they wait for, and the processes that hold these. */
import type { Card, Knot } from './data.ts';
import { h, svg } from './dom.ts';
import { type Link, layout } from './layout.ts';
import { follow } from './server.ts';
import { placeOf, visible } from './format.ts';

const BOX = { width: 190, height: 44 };
const STEP = { x: 244, y: 62 };
/** A circle that lasts so long is told; where much goes on others come and go all the time. */
const LASTING_MS = 10_000;

interface Box {
  readonly lines: readonly [string, string];
  readonly name?: string;
}

export class WaitsView {
  readonly element = h('section', { class: 'waits', 'aria-label': 'Who waits for whom', tabindex: '-1' });
  readonly #end: () => void;
  #last = '';
  #knots: readonly Knot[] = [];
  /** Since when each link has been part of a circle. */
  #round = new Map<string, number>();
  #told = 0;

  constructor(private readonly open: (name: string) => void) {
    this.element.append(h('p', { class: 'empty' }, 'Looking…'));
    this.#end = follow('?waits', {
      event: (value) => {
        const text = JSON.stringify(value);
        const changed = text !== this.#last;
        this.#last = text;
        this.#knots = value as readonly Knot[];
        if (changed || this.#lasting().length !== this.#told) this.#draw(this.#knots);
      },
      problem: () => {},
    });
  }

  end(): void {
    this.#end();
  }

  draw(): void {}

  #lasting(): string[] {
    return [...this.#round].filter(([, since]) => performance.now() - since > LASTING_MS).map(([key]) => key);
  }

  #draw(knots: readonly Knot[]): void {
    if (knots.length === 0) {
      this.element.replaceChildren(h('p', { class: 'empty' }, 'Nobody waits for anybody.'));
      return;
    }
    const boxes = new Map<string, Box>();
    const links: Link[] = [];
    const process = (card: Card): string => {
      const id = `process ${card.clientId}`;
      boxes.set(id, { lines: [card.label ?? placeOf(card), card.label === undefined ? '' : placeOf(card)] });
      return id;
    };
    for (const { name, holders, waiters, queueLength } of knots) {
      const lock = `lock ${name}`;
      boxes.set(lock, { name, lines: [visible(name), `${queueLength} waiting`] });
      const waiting = new Map(waiters.map((card) => [card.clientId, card]));
      for (const card of waiting.values()) links.push({ from: process(card), to: lock });
      // One request of a process waits for another one of the same: no circle.
      for (const card of new Map(holders.map((one) => [one.clientId, one])).values())
        if (!waiting.has(card.clientId)) links.push({ from: lock, to: process(card) });
    }
    this.element.replaceChildren(this.#drawing(boxes, links));
  }

  #drawing(boxes: ReadonlyMap<string, Box>, links: readonly Link[]): HTMLElement {
    const { spots, round } = layout([...boxes.keys()], links);
    const keyOf = ({ from, to }: Link) => `${from} ${to}`;
    this.#round = new Map(
      [...round].map(keyOf).map((key) => [key, this.#round.get(key) ?? performance.now()]),
    );
    const lasting = new Set(this.#lasting());
    this.#told = lasting.size;
    const at = (id: string) => {
      const { column = 0, row = 0 } = spots.get(id) ?? {};
      return { x: column * STEP.x + 8, y: row * STEP.y + 8 };
    };
    const all = [...boxes.keys()].map(at);
    const width = Math.max(...all.map(({ x }) => x)) + BOX.width + 8;
    const height = Math.max(...all.map(({ y }) => y)) + BOX.height + 8;
    const lines = links.map((link) => {
      const [a, b] = [at(link.from), at(link.to)];
      const back = b.x <= a.x;
      const from = { x: a.x + (back ? 0 : BOX.width), y: a.y + BOX.height / 2 };
      const to = { x: b.x + (back ? BOX.width : 0), y: b.y + BOX.height / 2 };
      const bend = back ? -40 : 40;
      const d = `M${from.x} ${from.y}C${from.x + bend} ${from.y} ${to.x - bend} ${to.y} ${to.x} ${to.y}`;
      return svg('path', { d, class: lasting.has(keyOf(link)) ? 'round' : '', 'marker-end': 'url(#tip)' });
    });
    const tip = svg(
      'marker',
      {
        id: 'tip',
        viewBox: '0 0 8 8',
        refX: 8,
        refY: 4,
        markerWidth: 9,
        markerHeight: 9,
        markerUnits: 'userSpaceOnUse',
        orient: 'auto',
      },
      svg('path', { d: 'M0 0L8 4L0 8z' }),
    );
    const drawn = [...boxes].map(([id, box]) => this.#box(at(id), box));
    const told =
      lasting.size > 0 &&
      h(
        'p',
        { class: 'problem' },
        'Some wait for each other in a circle: perhaps a deadlock. Perhaps not: a process may wait with one hand and hold with another.',
      );
    return h(
      'div',
      {},
      told,
      h(
        'div',
        { class: 'scroll' },
        svg(
          'svg',
          { width, height, viewBox: `0 0 ${width} ${height}`, role: 'img' },
          svg('defs', {}, tip),
          ...lines,
          ...drawn,
        ) as unknown as HTMLElement,
      ),
      h(
        'p',
        { class: 'dim' },
        'An arrow leads from whoever waits to the lock, and on to whoever holds it. The 40 most wanted names, and the first 8 of each queue.',
      ),
    );
  }

  #box({ x, y }: { x: number; y: number }, { lines: [first, second], name }: Box): SVGGElement {
    const open = name === undefined ? undefined : () => this.open(name);
    const onkeydown = ({ key }: KeyboardEvent) => key === 'Enter' && open?.();
    const action = open && { onclick: open, onkeydown, tabindex: 0, role: 'link' };
    const text = (line: string, dy: number, kind: string) =>
      svg('text', { x: x + 12, y: y + dy, class: kind }, line.length > 24 ? `${line.slice(0, 23)}…` : line);
    return svg(
      'g',
      { class: name === undefined ? 'process' : 'name', ...action },
      svg('title', {}, `${first} ${second}`),
      svg('rect', { x, y, ...BOX, rx: name === undefined ? 22 : 8 }),
      text(first, second === '' ? 27 : 19, 'first'),
      text(second, 35, 'second'),
    );
  }
}
