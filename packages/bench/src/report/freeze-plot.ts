/** Plots the finished work around a freeze. Vega is installed on demand, since only `--save` needs it. */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { installPackages } from '@holdfast/testkit';
import { originalId } from '../libraries/contender.ts';
import type { Row, Table } from '../part.ts';

const PACKAGES = { vega: '6.4.0', 'vega-lite': '6.5.0' };

function panelOf({ label, role, finishedPerSecond = [] }: Row, { frozen }: Table, isLast: boolean): object {
  // Each count is a step that is one second wide, so the last one needs an end point.
  const steps = [...finishedPerSecond, ...finishedPerSecond.slice(-1)];
  const x = { type: 'quantitative', title: isLast ? 'seconds' : null, axis: { grid: false } };
  const freeze = {
    data: { values: [frozen] },
    encoding: { x: { ...x, field: 'from' } },
    layer: [
      { mark: { type: 'rect', color: '#ececec' }, encoding: { x2: { field: 'to' } } },
      { mark: { type: 'text', text: 'Redis is frozen', align: 'left', dx: 8, y: 14, color: '#555' } },
    ],
  };
  const work = {
    data: { values: steps.map((finished, second) => ({ second, finished })) },
    mark: { type: 'area', interpolate: 'step-after', color: role === 'holdfast' ? '#2563eb' : '#64748b' },
    encoding: {
      x: { ...x, field: 'second' },
      y: { type: 'quantitative', field: 'finished', title: 'finished calls/s' },
    },
  };
  return {
    title: { text: label, anchor: 'start', frame: 'group' },
    width: 600,
    height: 120,
    layer: [freeze, work],
  };
}

/** An SVG image with one panel for each library, all on the same scale. */
export async function freezePlot(table: Table): Promise<string> {
  const { resolve } = createRequire(`${await installPackages(PACKAGES)}/`);
  const { View, parse } = await import(pathToFileURL(resolve('vega')).href);
  const { compile } = await import(pathToFileURL(resolve('vega-lite')).href);
  const rows = table.rows.filter(({ id }) => id === originalId(id));
  const { spec } = compile({
    vconcat: rows.map((row) => panelOf(row, table, row === rows.at(-1))),
    resolve: { scale: { x: 'shared', y: 'shared' } },
    padding: 12,
    config: { aria: false, axis: { labelFontSize: 12, titleFontSize: 12, titleFontWeight: 'normal' } },
  });
  return new View(parse(spec), { renderer: 'none' }).toSVG();
}
