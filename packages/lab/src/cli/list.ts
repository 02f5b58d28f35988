/** `holdfast-lab list`. */
import { dim, wrap } from '@holdfast/example-common';
import Table from 'cli-table3';
import type { LabStep } from '../report/report.ts';
import { screenWidth } from './screen.ts';

/** The width of the table's borders, and of the two spaces in each cell. */
const FRAME = 10;
const NAME = 22;

export function listTable(steps: readonly LabStep[]): string {
  const room = screenWidth() - FRAME - NAME;
  const about = Math.round(room * 0.5);
  const table = new Table({
    head: ['step', 'description', 'scenarios'],
    style: { head: [], border: [] },
  });
  for (const step of steps) table.push(cells(step, about, room - about));
  return `${table}\n`;
}

function cells(
  { id, name, about, scenarios, scripts = [] }: LabStep,
  aboutWidth: number,
  scenarioWidth: number,
): string[] {
  const lines = [...scenarios, ...scripts].flatMap((scenario) => {
    const [first = '', ...more] = wrap(scenario.name, scenarioWidth - 2);
    const outcome = scenario.expects === 'bug' ? 'expected: bug' : 'expected: no bug';
    return [`· ${first}`, ...more.map((line) => `  ${line}`), dim(`  ${outcome}`)];
  });
  const title = wrap(`${id} ${name}`, NAME).join('\n');
  return [title, wrap(about, aboutWidth).join('\n'), lines.join('\n')];
}
