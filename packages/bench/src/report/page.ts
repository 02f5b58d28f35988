/** `docs/benchmarks.md`, from results. */
import { isMet, type Table, type Target } from '../part.ts';
import type { PartResult, Result } from '../run.ts';
import { cellsBehind, targetCells } from './figures.ts';
import { partLines } from './page-part.ts';

/** Above it somebody else was at work too. */
const QUIET_LOAD = 1;

export function pageOf(results: readonly Result[]): string {
  const parts = results.flatMap((result) => result.parts);
  const tables = parts.flatMap((part) => part.tables);
  const lines = [
    ...INTRO,
    ...measuredLines(results),
    ...missedLines(parts),
    ...behindLines(tables),
    ...parts.flatMap(partLines),
  ];
  return `${lines.join('\n')}\n`;
}

const INTRO = [
  '# Benchmarks',
  '',
  '<!-- Written by npm run bench -- --save from packages/bench/results; do not edit. -->',
  '',
  '```sh',
  'npm run bench                             # everything, twenty minutes',
  'npm run bench -- --quick                  # a smoke run of less than a minute; its figures are noise',
  'npm run bench -- --only hot-lock          # one part; --list has them, --json is for scripts',
  'npm run bench -- --save                   # everything, kept in packages/bench/results, and this page written anew',
  'npm run bench -- --only hot-lock --save   # the same for one part; the others stay as they were',
  '```',
  '',
  'Holdfast beside the bare commands that Redis documents for a lock (`SET NX PX`, and a compare-and-delete script: the baseline) and beside other libraries, each at its defaults and, where somebody waits, at its best documented settings. Everything in interleaved rounds, medians.',
  'Absolute times on another machine mean little; compare rows, not pages. Nothing in the tests asserts a time. [What costs how much](../CONTRIBUTING.md#making-it-faster) is for those who want to make it faster.',
  '',
];

/** A line for each day, machine and set of versions. */
function measuredLines(results: readonly Result[]): string[] {
  const byRun = new Map<string, Result[]>();
  for (const result of results) {
    const said = measuredOf(result);
    byRun.set(said, [...(byRun.get(said) ?? []), result]);
  }
  return [...byRun].flatMap(([said, own]) => {
    const ids = own.flatMap(({ parts }) => parts.map(({ id }) => id));
    return [`Measured ${byRun.size === 1 ? '' : `(${ids.join(', ')}) `}${said}`, ''];
  });
}

function measuredOf({ date, quick, load, machine }: Result): string {
  const { server, node, cores, cpu, memoryGb, os, versions } = machine;
  const used = Object.entries(versions)
    .filter(([name]) => name !== 'holdfast')
    .map(([name, version]) => `${name.replace(/\d$/, '')} ${version}`);
  const noise = [
    quick && ' **A quick run: noise.**',
    load > QUIET_LOAD &&
      ` **The machine was at work for others too (load ${load} before it began): provisional.**`,
  ];
  return `${date}: ${cores} cores (${cpu}) for servers and programs together, ${memoryGb} GB, ${os}, ${server}, Node ${node}, loopback; ${used.join(', ')}.${noise.filter(Boolean).join('')}`;
}

/** What a user decides by the figures of each part. */
const DECIDES: readonly (readonly [what: string, parts: readonly string[]])[] = [
  ['A free lock', ['uncontended', 'weight']],
  ['A workload at one lock or semaphore', ['hot-lock', 'hand-off', 'semaphore']],
  ['Many names', ['market', 'growth']],
  ['Several servers, and crashes', ['quorum', 'recovery']],
  ['Moving from another library', ['drop-ins']],
];

function missedLines(parts: readonly PartResult[]): string[] {
  const aimsOf = (ids: readonly string[]) =>
    parts.filter(({ id }) => ids.includes(id)).flatMap(({ tables }) => tables.flatMap(({ aims }) => aims));
  const all = parts.flatMap(({ tables }) => tables.flatMap(({ aims }) => aims));
  const missed = (aims: readonly Target[]) => aims.filter((aim) => isMet(aim) === false);
  if (missed(all).length === 0) return ['## Aims', '', `All ${all.length} aims were reached.`, ''];
  const ids = parts.map(({ id }) => id);
  const others = ids.filter((id) => !DECIDES.some(([, known]) => known.includes(id)));
  const decisions = [...DECIDES, ['The rest', others] as const];
  const groups = decisions.map(([what, of]) => ({ what, aims: missed(aimsOf(of)) }));
  return [
    '## Aims that were missed',
    '',
    `${missed(all).length} of ${all.length}:`,
    '',
    '| what | reached | aim |',
    '|---|--:|--:|',
    ...groups.flatMap(({ what, aims }) =>
      aims.length === 0
        ? []
        : [`| **${what}** | | |`, ...aims.map((aim) => `| ${targetCells(aim).join(' | ')} |`)],
    ),
    '',
  ];
}

function behindLines(tables: readonly Table[]): string[] {
  const behind = tables.flatMap(cellsBehind);
  if (behind.length === 0) return ['## Where a rival is ahead', '', 'Nowhere in this run.', ''];
  return [
    '## Where a rival is ahead',
    '',
    'By more than 2 %; the best rival of each column:',
    '',
    '| where | figure | Holdfast | the rival | who |',
    '|---|---|--:|--:|---|',
    ...behind.map(
      ({ table, column, ours, theirs, who }) => `| ${table} | ${column} | ${ours} | ${theirs} | ${who} |`,
    ),
    '',
  ];
}
