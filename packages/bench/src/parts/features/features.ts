/** The CPU time of every feature through every interface, beside its nearest peer or a baseline. */
import { messageOf } from '../../libraries/contender.ts';
import { type Column, type Part, type Row, rowOf, type Settings } from '../../part.ts';
import type { Case } from './case.ts';
import { CASES } from './cases/index.ts';
import { measure } from './measure.ts';
import { onOneCore } from './one-core.ts';

export const COLUMNS: readonly Column[] = [
  { id: 'clientUs', label: 'client, µs', digits: 0, better: 'less' },
  { id: 'peerClientUs', label: 'peer, µs', digits: 0 },
  { id: 'clientRatio', label: '/ peer', digits: 2, better: 'less' },
  { id: 'serverUs', label: 'server, µs', digits: 0, better: 'less' },
  { id: 'peerServerUs', label: 'peer, µs', digits: 0 },
  { id: 'serverRatio', label: '/ peer', digits: 2, better: 'less' },
];

/** The cases whose name contains one of these texts, in any letter case. Without a text, all of them. */
export const casesMatching = (texts: readonly string[]): readonly Case[] =>
  CASES.filter(
    ({ name }) => texts.length === 0 || texts.some((text) => name.toLowerCase().includes(text.toLowerCase())),
  );

const failedRow = ({ name, peer }: Case, error: unknown): Row => ({
  ...rowOf({ id: name, label: name, role: 'holdfast' }, {}, `did not run: ${messageOf(error)}`),
  peer,
});

export async function measureAll(cases: readonly Case[], { quick, progress }: Settings): Promise<Row[]> {
  using _pinned = onOneCore();
  const rows: Row[] = [];
  for (const one of cases) {
    progress(`${rows.length + 1} of ${cases.length}, ${one.name}`);
    rows.push(await measure(one, quick).catch((error: unknown) => failedRow(one, error)));
  }
  return rows;
}

export const features: Part = {
  id: 'features',
  what: 'the CPU time of every feature through every interface, beside its peer',
  async run(settings) {
    const rows = await measureAll(casesMatching(settings.cases ?? []), settings);
    return [{ id: 'features', title: 'CPU time per call', columns: COLUMNS, rows, aims: [], notes: [] }];
  },
};
