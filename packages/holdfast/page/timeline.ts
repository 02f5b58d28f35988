/** The timeline of one lock: holders, queue length, and how each hold ended. */
import type { Data, Interval } from './data.ts';
import { svg } from './dom.ts';
import { clockTime, formatDuration, hostAndPid } from './format.ts';

const HEIGHT = 72;
const BAND = { y: 26, height: 26 };
const MAX_SPAN_MS = 15 * 60_000;
const MIN_SPAN_MS = 30_000;
const COLOURS = 6;

export function timeline(
  history: readonly Interval[],
  startedAt: number,
  data: Data,
  total: number,
): SVGSVGElement {
  const now = data.now();
  const first = Math.min(startedAt, now - MIN_SPAN_MS);
  const from = Math.max(now - MAX_SPAN_MS, Math.min(first, history[0]?.from ?? now));
  const x = (ms: number) => Math.max(0, Math.min(total, ((ms - from) / (now - from)) * total));
  const seen = history.filter(({ to = now }) => to > from);
  const maxWaiting = Math.max(1, ...seen.map(({ waiting }) => waiting));
  const clientIds = [...new Set(history.map(({ clientId }) => clientId))];
  const drawn = seen.flatMap((one) => {
    const { to = now, clientId, waiting, silent, end, held } = one;
    const [left, width] = [x(one.from), Math.max(1.5, x(to) - x(one.from))];
    const info = data.who(clientId);
    const who = clientId === '' ? `${held} held` : (info.label ?? hostAndPid(info));
    const tooltip = `${who}, ${clockTime(one.from)}, for ${formatDuration(to - one.from)}${ENDS[end ?? ''] ?? ''}`;
    const tone = silent || end === 'lost' ? 'lost' : `tone-${clientIds.indexOf(clientId) % COLOURS}`;
    const band = svg('rect', { x: left, width, ...BAND, class: tone }, svg('title', {}, tooltip));
    const high = (waiting / maxWaiting) * 18;
    const queue = waiting > 0 && svg('rect', { x: left, width, y: 22 - high, height: high, class: 'queue' });
    const cut =
      end === 'forced' && svg('rect', { x: left + width - 2, width: 3, y: 22, height: 34, class: 'forced' });
    return [queue, band, cut].filter((part) => part !== false);
  });
  const ticks = [0, 0.25, 0.5, 0.75, 1].map((part) => {
    const at = part === 0 ? 'start' : part === 1 ? 'end' : 'middle';
    const ago = (1 - part) * (now - from);
    return svg(
      'text',
      { x: part * total, y: HEIGHT - 4, 'text-anchor': at },
      part === 1 ? 'now' : `${formatDuration(ago)} ago`,
    );
  });
  const unseen = svg('rect', { x: 0, width: x(startedAt), ...BAND, class: 'unseen' });
  return svg(
    'svg',
    {
      viewBox: `0 0 ${total} ${HEIGHT}`,
      class: 'timeline',
      role: 'img',
      'aria-label': `${seen.length} holds observed`,
    },
    svg('rect', { x: 0, width: total, ...BAND, class: 'free' }),
    x(startedAt) > 0 && unseen,
    ...drawn,
    ...ticks,
  );
}

const ENDS: Readonly<Record<string, string | undefined>> = {
  lost: '; expired without renewal',
  forced: '; force-released from this dashboard',
};
