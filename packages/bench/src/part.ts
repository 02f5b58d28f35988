/**
 * The parts of the benchmark and their results. Results are plain data, and their field names are the
 * `--json` format.
 */

/** The unit that `--only` selects. Each part starts its own servers. */
export interface Part {
  readonly id: string;
  readonly what: string;
  run(settings: Settings): Promise<Table[]>;
}

export interface Settings {
  /** A smoke test, whose figures are not meaningful. */
  readonly quick: boolean;
  /** Reports the next step on stderr. */
  readonly progress: (text: string) => void;
  /** For `features`: only the cases whose name contains one of these texts. */
  readonly cases?: readonly string[];
}

export interface Table {
  readonly id: string;
  readonly title: string;
  /** The columns after the row's label. */
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  readonly aims: readonly Target[];
  /** Explanations of the figures. */
  readonly notes: readonly string[];
  /** When the server was frozen, in seconds from the start. */
  readonly frozen?: { readonly from: number; readonly to: number };
}

export interface Column {
  readonly id: string;
  readonly label: string;
  /** Decimal places. */
  readonly digits: number;
  /** Absent if neither direction is better. */
  readonly better?: 'less' | 'more';
}

export interface Row {
  /** Usually the contender's id. */
  readonly id: string;
  readonly label: string;
  readonly role: 'holdfast' | 'floor' | 'rival';
  /** Its retry or queue settings differ from the defaults. */
  readonly tuned?: true;
  /** What the row is compared with, if that is not another row. */
  readonly peer?: string;
  /** By column id. `null` or absent if not measured. */
  readonly figures: Readonly<Record<string, number | null>>;
  /** The calls that finished in each second of the run, for a plot. */
  readonly finishedPerSecond?: readonly number[];
  /** A remark, such as an error. */
  readonly word?: string;
}

export interface Target {
  readonly what: string;
  /** `null`: there was nothing to compare. */
  readonly reached: number | null;
  readonly aim: number;
  readonly atLeast?: true;
  /** '×' for a ratio. */
  readonly unit: string;
}

/** Compares the three digits that are shown. `undefined` if it was not measured. */
export function isMet({ reached, aim, atLeast }: Target): boolean | undefined {
  if (reached === null || !Number.isFinite(reached)) return undefined;
  const shown = threeDigits(reached);
  return atLeast ? shown >= threeDigits(aim) : shown <= threeDigits(aim);
}

/** Rounds to three significant digits, but never beyond the integer. */
export const threeDigits = (value: number): number =>
  Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(3));

export const figureOf = (rows: readonly Row[], id: string, column: string): number =>
  rows.find((row) => row.id === id)?.figures[column] ?? Number.NaN;

export const ratioOf = (rows: readonly Row[], id: string, otherId: string, column: string): number =>
  figureOf(rows, id, column) / figureOf(rows, otherId, column);

/** JSON has no NaN or Infinity. */
const orNull = (value: number): number | null => (Number.isFinite(value) ? value : null);

export function atMost(what: string, reached: number, limit: number, unit = '×'): Target {
  return { what, reached: orNull(reached), aim: limit, unit };
}

export function atLeast(what: string, reached: number, limit: number): Target {
  return { ...atMost(what, reached, limit), atLeast: true };
}

type Measured = Pick<Row, 'id' | 'label' | 'role' | 'tuned'>;

export function rowOf(
  { id, label, role, tuned }: Measured,
  figures: Readonly<Record<string, number>>,
  word?: string,
): Row {
  const kept = Object.fromEntries(Object.entries(figures).map(([column, value]) => [column, orNull(value)]));
  return { id, label, role, ...(tuned && { tuned }), figures: kept, ...(word && { word }) };
}
