/** One lock: who has it, who waits, what was seen of it, and the button that releases it. */
import { type Data, type Detail, type Holder, type Stretch, settings } from './data.ts';
import { h } from './dom.ts';
import { follow, release } from './server.ts';
import { timeline } from './timeline.ts';
import { clockTime, counted, placeOf, shortly, visible, whoIs } from './format.ts';

const LATE_MS = 1_000;
const SHOWN = 12;

export class LockView {
  readonly element = h('section', { class: 'lock', 'aria-label': 'One lock', tabindex: '-1' });
  readonly #body = h('div');
  #detail: Detail | undefined;
  #end = () => {};

  constructor(
    private readonly data: Data,
    private readonly name: string,
    back: () => void,
  ) {
    const close = h('button', { class: 'plain', onclick: back, title: 'Esc' }, '← All locks');
    this.element.append(close, h('h2', {}, visible(name)), this.#body);
    this.#end = follow(`?${new URLSearchParams({ name })}`, {
      event: (value) => {
        this.#detail = value as Detail;
        this.draw();
      },
      problem: () => {},
    });
  }

  end(): void {
    this.#end();
  }

  draw(): void {
    const detail = this.#detail;
    if (detail === undefined) return;
    // A button that is about to be pressed stays where it is.
    const focused = document.activeElement?.getAttribute('data-key');
    this.#body.replaceChildren(...this.#parts(detail));
    if (focused) this.#body.querySelector<HTMLElement>(`[data-key="${CSS.escape(focused)}"]`)?.focus();
  }

  #parts(detail: Detail): Node[] {
    if (detail.problem !== undefined) return [h('p', { class: 'problem' }, detail.problem)];
    const { holders, queue, queueLength, history, trace, holdTimes } = detail;
    return [
      h('p', { class: 'state' }, stateText(detail)),
      ...holders.slice(0, SHOWN).map((one) => this.#holder(detail, one)),
      ...(holders.length > SHOWN
        ? [h('p', { class: 'dim' }, `and ${counted(holders.length - SHOWN, 'more')}`)]
        : []),
      h(
        'h3',
        {},
        queueLength === 0
          ? 'Nobody waits'
          : queueLength === 1
            ? '1 waits'
            : `${counted(queueLength, 'wait', 'wait')}, in this order`,
      ),
      h(
        'ol',
        { class: 'waiters' },
        ...queue
          .slice(0, SHOWN)
          .map(({ waiter, waitedMs }) =>
            h('li', {}, h('b', {}, whoIs(waiter)), h('span', {}, `for ${shortly(waitedMs)}`)),
          ),
      ),
      h('h3', {}, 'Timeline'),
      timeline(history, settings.startedAt, this.data, Math.max(300, this.#body.clientWidth)),
      h(
        'p',
        { class: 'dim' },
        `What this page has seen since it was started at ${clockTime(settings.startedAt)}.`,
      ),
      this.#history(detail),
      ...(holdTimes === undefined ? [] : [h('h3', {}, `Hold times of ${visible(holdTimes.template)}`)]),
      ...(holdTimes?.text ?? []).map((sentence) => h('p', {}, sentence)),
      ...(trace.length === 0 ? [] : [h('h3', {}, 'Released by force')]),
      ...trace.map(({ atMs, outcome, holder, by }) =>
        h(
          'p',
          { class: 'trace' },
          `${new Date(atMs).toLocaleString()}: ${holder || 'somebody'}, by ${by}: ${OUTCOMES[outcome] ?? outcome}`,
        ),
      ),
    ];
  }

  #holder(detail: Detail, one: Holder): HTMLElement {
    const { holder, heldForMs = 0, remainingMs = 0, ttlMs, permits = 1, mode, fencingToken } = one;
    const since = ttlMs === undefined ? 0 : Math.min(ttlMs - remainingMs, heldForMs);
    const silent = ttlMs !== undefined && since > ttlMs / 3 + LATE_MS;
    const part = mode ?? (detail.kind === 'semaphore' ? counted(permits, 'permit') : '');
    const renewal = silent
      ? `No renewal for ${shortly(since)}: this process is dead, paused or stuck. The lease ends in ${shortly(remainingMs)}.`
      : ttlMs === undefined
        ? `Ends in ${shortly(remainingMs)}; nobody renews it.`
        : `Renewed ${shortly(since)} ago; without a renewal it ends in ${shortly(remainingMs)}.`;
    const meter = h('div', { class: 'meter' }, h('i'));
    (meter.firstElementChild as HTMLElement).style.width =
      `${Math.min(100, (100 * remainingMs) / (ttlMs ?? remainingMs + heldForMs))}%`;
    const button = h(
      'button',
      { class: 'danger', 'data-key': `release ${fencingToken}`, onclick: () => this.#ask(detail, one) },
      'Release…',
    );
    return h(
      'article',
      { class: silent ? 'holder silent' : 'holder' },
      h(
        'div',
        { class: 'who' },
        h('b', {}, holder.label ?? placeOf(holder)),
        h('span', {}, holder.label ? placeOf(holder) : ''),
        h('span', {}, part),
      ),
      h('div', { class: 'for' }, shortly(heldForMs)),
      meter,
      h('p', {}, renewal),
      h('p', { class: 'token' }, `Fencing token ${fencingToken ?? '?'}`),
      settings.release && fencingToken !== undefined && button,
    );
  }

  #history({ history, holders }: Detail): HTMLElement {
    // The list of all locks is a little older than this one.
    const isHeld = ({ fencingToken }: Stretch) =>
      fencingToken === 0 || holders.some((one) => one.fencingToken === fencingToken);
    const rows = history
      .slice(-SHOWN)
      .reverse()
      .map((one) => {
        const { from, to, clientId, held, waiting, end, silent } = one;
        const who = clientId === '' ? `${held} held` : whoIs(this.data.who(clientId));
        const now = silent ? 'no renewal' : 'holds it';
        const how = to === undefined && isHeld(one) ? now : (end ?? 'released');
        const cells = [
          clockTime(from),
          shortly((to ?? this.data.now()) - from),
          who,
          waiting > 0 ? `${waiting} waited` : '',
          how,
        ];
        return h(
          'tr',
          { class: how === 'lost' || how === 'no renewal' ? 'lost' : '' },
          ...cells.map((text) => h('td', {}, text)),
        );
      });
    return h('div', { class: 'scroll' }, h('table', {}, h('tbody', {}, ...rows)));
  }

  #ask({ queue, queueLength }: Detail, { holder, heldForMs = 0, fencingToken = 0 }: Holder): void {
    const [next] = queue;
    const then =
      next === undefined
        ? 'Nobody waits: it is free then.'
        : `Then ${whoIs(next.waiter)} gets it (${counted(queueLength, 'process waits', 'processes wait')}).`;
    const answer = h('p', { class: 'answer', role: 'status' });
    const yes = h('button', { class: 'danger', onclick: () => void press() }, 'Release it');
    const no = h('button', { autofocus: true, onclick: () => dialog.close() }, 'Keep it');
    const dialog = h(
      'dialog',
      { onclose: () => dialog.remove() },
      h('h2', {}, `Release ${visible(this.name)}?`),
      h('p', {}, `${whoIs(holder)} has held it for ${shortly(heldForMs)}.`),
      h('p', {}, then),
      h(
        'p',
        {},
        'The holder is not asked. It learns of it at its next renewal, and may go on working until then.',
      ),
      answer,
      h('div', { class: 'buttons' }, no, yes),
    );
    const press = async () => {
      yes.disabled = true;
      const { outcome = '', error } = await release(this.name, fencingToken);
      answer.textContent = error ?? `${OUTCOMES[outcome] ?? outcome}.`;
      no.textContent = 'Close';
      no.focus();
    };
    document.body.append(dialog);
    dialog.showModal();
  }
}

const OUTCOMES: Readonly<Record<string, string | undefined>> = {
  released: 'Released',
  handedOff: 'Released, and handed to the next waiter',
  expired: 'It had ended meanwhile; nothing was done',
  lost: 'Somebody else holds it meanwhile; nothing was done',
};

function stateText({ kind, held, limit, foreign, holders }: Detail): string {
  if (foreign) return 'Held by another library, which says nothing about itself';
  if (kind === 'semaphore') return `Semaphore: ${held} of ${limit ?? '?'} permits held`;
  if (held === 0) return 'Free';
  if (kind === 'lock') return 'Held';
  return holders.some(({ mode }) => mode === 'write')
    ? 'Read-write lock: somebody writes'
    : `Read-write lock: ${held} read`;
}
