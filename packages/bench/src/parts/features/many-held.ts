/** The CPU time of a call while many other leases are held, measured like that of the features. */
import { atMost, figureOf, type Part } from '../../part.ts';
import type { Case } from './case.ts';
import { FULL, MANY_HELD, MOSTLY_HELD, NESTED } from './cases/many-held.ts';
import { COLUMNS, measureAll } from './features.ts';

const LABELS: Readonly<Record<string, string>> = {
  clientRatio: "client's CPU time / peer's",
  serverRatio: "servers' CPU time / peer's",
};

export const manyHeld: Part = {
  id: 'many-held',
  what: 'the CPU time of a call while many other leases are held, beside its peer',
  async run(settings) {
    const rows = await measureAll(MANY_HELD, settings);
    const aim = ({ name }: Case, column: string, ratio: number) =>
      atMost(`${name}: ${LABELS[column]}`, figureOf(rows, name, column), ratio);
    const table = {
      id: 'many-held',
      title: 'CPU time per call, while many leases are held',
      columns: COLUMNS.map((column) => ({ ...column, label: LABELS[column.id] ?? column.label })),
      rows,
      aims: [aim(MOSTLY_HELD, 'serverRatio', 3), aim(FULL, 'serverRatio', 4), aim(NESTED, 'clientRatio', 5)],
      notes: [],
    };
    return [table];
  },
};
