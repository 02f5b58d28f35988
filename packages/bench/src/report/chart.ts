/**
 * Figures against load, as SVG. Chart libraries that render without a browser (ECharts, Vega) are tens of
 * megabytes.
 */
import { bestOther, figureOf, type Row } from '../part.ts';

export type Theme = 'light' | 'dark';

export interface LoadPoint {
  readonly load: number;
  readonly rows: readonly Row[];
}

interface Series {
  readonly label: string;
  readonly stroke: string;
  value(rows: readonly Row[], column: string): number;
}

const THEMES = {
  light: { background: '#ffffff', text: '#1f2328', grid: '#d8dee4' },
  dark: { background: '#0d1117', text: '#e6edf3', grid: '#30363d' },
};

const best: Series['value'] = (rows, column) => bestOther(rows, column, 'less')?.value ?? Number.NaN;
const library =
  (id: string): Series['value'] =>
  (rows, column) =>
    figureOf(rows, id, column);
const stroke = (colour: string, width = 2, dashes = 'none') =>
  `fill="none" stroke="${colour}" stroke-width="${width}" stroke-dasharray="${dashes}"`;

const REDLOCK: Series = { label: 'redlock 5', stroke: stroke('#d55e00'), value: library('redlock5') };
const SEMAPHORE: Series = {
  label: 'redis-semaphore',
  stroke: stroke('#cc79a7'),
  value: library('redis-semaphore'),
};
const HOLDFAST: Series = { label: 'Holdfast', stroke: stroke('#2f81f7', 3.5), value: library('holdfast') };
const BASELINE = stroke('#8c959f', 2, '2 3');

const WAIT_SERIES: readonly Series[] = [
  REDLOCK,
  SEMAPHORE,
  { label: 'best other, any settings', stroke: stroke('#009e73', 2, '7 3'), value: best },
  HOLDFAST,
  { label: 'ideal queue', stroke: BASELINE, value: library('ideal') },
];
const OVERLOAD_SERIES: readonly Series[] = [
  REDLOCK,
  SEMAPHORE,
  { label: 'WATCH/MULTI, no lock', stroke: BASELINE, value: library('watch') },
  { label: 'Holdfast, transact()', stroke: stroke('#2f81f7', 2, '7 3'), value: library('holdfast-transact') },
  { ...HOLDFAST, label: 'Holdfast, use()' },
];
const [WIDTH, HEIGHT, PANEL_WIDTH, TOP, BOTTOM, LEGEND] = [810, 320, 230, 40, 280, 615];

interface Scale {
  readonly ticks: readonly number[];
  /** From 0 at the first tick to 1 at the last. */
  share(value: number): number;
}

interface Chart {
  readonly title: string;
  readonly points: readonly LoadPoint[];
  readonly series: readonly Series[];
  readonly panels: readonly { readonly column: string; readonly title: string; readonly scale: Scale }[];
  /** The place of a load on its axis, from 0 to 1. */
  place(load: number, index: number): number;
  label(load: number): string;
  /** Shown below each load axis. */
  readonly caption?: string;
}

function maxOf(points: readonly LoadPoint[], series: readonly Series[], column: string): number {
  const values = points.flatMap(({ rows }) => series.map(({ value }) => value(rows, column)));
  return Math.max(10, ...values.filter(Number.isFinite));
}

function logScale(max: number): Scale {
  const decades = Math.ceil(Math.log10(max));
  return {
    ticks: Array.from({ length: decades + 1 }, (_, i) => 10 ** i),
    share: (value) => Math.log10(Math.max(1, value)) / decades,
  };
}

function linearScale(max: number): Scale {
  const unit = 10 ** Math.floor(Math.log10(max) - 1);
  const step = unit * ([2, 5, 10].find((times) => max / (unit * times) <= 6) ?? 20);
  const steps = Math.ceil(max / step);
  return {
    ticks: Array.from({ length: steps + 1 }, (_, i) => i * step),
    share: (value) => value / (steps * step),
  };
}

export function waitChart(points: readonly LoadPoint[], theme: Theme): string {
  const scale = logScale(maxOf(points, WAIT_SERIES, 'p99'));
  return draw(theme, {
    title: 'Wait for one lock against its load',
    points,
    series: WAIT_SERIES,
    panels: [
      { column: 'mean', title: 'Mean wait, ms (log scale)', scale },
      { column: 'p99', title: 'p99 wait, ms (log scale)', scale },
    ],
    place: (_, index) => index / (points.length - 1),
    label: (load) => `${load} % load`,
  });
}

export function overloadChart(points: readonly LoadPoint[], theme: Theme): string {
  const max = (column: string) => maxOf(points, OVERLOAD_SERIES, column);
  const loads = points.map(({ load }) => load);
  const [least, most] = [Math.min(...loads), Math.max(...loads)];
  return draw(theme, {
    title: 'Calls served by one name, and their wait, against its load',
    points,
    series: OVERLOAD_SERIES,
    panels: [
      { column: 'perSecond', title: 'Calls served per second', scale: linearScale(max('perSecond')) },
      { column: 'p99', title: 'Their p99 wait, ms (log scale)', scale: logScale(max('p99')) },
    ],
    place: (load) => Math.log(load / least) / Math.log(most / least),
    label: String,
    caption: 'load, as a multiple of the capacity of use()',
  });
}

function draw(theme: Theme, { title, points, series, panels, place, label, caption }: Chart): string {
  const { background, text, grid } = THEMES[theme];
  const height = caption === undefined ? HEIGHT : HEIGHT + 12;
  const plots = panels.flatMap(({ column, title, scale }, panel) => {
    const left = 60 + panel * 300;
    const x = (load: number, i: number) => Math.round(left + 15 + place(load, i) * (PANEL_WIDTH - 30));
    const y = (value: number) => Math.round(BOTTOM - scale.share(value) * (BOTTOM - TOP));
    const line = ({ value }: Series) =>
      points.flatMap(({ load, rows }, i) =>
        Number.isFinite(value(rows, column)) ? `${x(load, i)},${y(value(rows, column))}` : [],
      );
    const centred = (at: number, top: number, words: string) =>
      `<text x="${at}" y="${top}" text-anchor="middle">${words}</text>`;
    return [
      `<text x="${left}" y="22" font-size="13" font-weight="600">${title}</text>`,
      ...scale.ticks.flatMap((tick) => [
        `<path d="M${left} ${y(tick)}h${PANEL_WIDTH}" stroke="${grid}"/>`,
        `<text x="${left - 6}" y="${y(tick) + 4}" text-anchor="end">${tick.toLocaleString('en-US')}</text>`,
      ]),
      ...points.map(({ load }, i) => centred(x(load, i), BOTTOM + 20, label(load))),
      ...(caption === undefined ? [] : [centred(left + PANEL_WIDTH / 2, BOTTOM + 40, caption)]),
      ...series.map((one) => `<polyline points="${line(one).join(' ')}" ${one.stroke}/>`),
    ];
  });
  const legend = series.map((one, i) => {
    const top = TOP + 10 + i * 24;
    return `<path d="M${LEGEND} ${top}h26" ${one.stroke}/><text x="${LEGEND + 34}" y="${top + 4}">${one.label}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" role="img" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" font-family="system-ui, sans-serif" font-size="12" fill="${text}"><title>${title}</title>
<rect width="${WIDTH}" height="${height}" fill="${background}"/>
${[...plots, ...legend].join('\n')}
</svg>
`;
}
