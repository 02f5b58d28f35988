// @module-tag nightly
/** Every event of every step stands in the column of its own actor. */
import { stripVTControlCharacters } from 'node:util';
import { expect, test, vi } from 'vitest';
import { scenarioText } from '../src/cli/scenario-text.ts';
import { explore } from '../src/explore/explore.ts';
import { type ScenarioReport, scenarioReport, scriptReport } from '../src/report/report.ts';
import { rowsOf } from '../src/report/sequence.ts';
import { steps } from '../src/steps/index.ts';
import { ownServer } from './own-server.ts';

vi.setConfig({ testTimeout: 300_000 });

const lab = ownServer();

function expectOwnColumns(report: ScenarioReport): void {
  if (report.shown === undefined) throw new Error('there is no trace');
  const names = report.actors.map(({ name }) => name);
  const rows = rowsOf(report, report.shown);
  // The terminal and the diagram are both drawn from these rows.
  for (const { actor, what, enters, leaves } of rows) {
    const subject = /^(?:\w+: |and )?([A-Z]) /.exec(what)?.[1];
    for (const name of [...enters, ...leaves, ...(subject ? [subject] : [])]) expect(actor, what).toBe(name);
  }
  const text = stripVTControlCharacters(scenarioText(report)).split('\n');
  const head = text.find((line) => /^ {4,}A /.test(line)) ?? '';
  for (const line of text)
    for (const { 1: name = '', index } of line.matchAll(/[▶■] (\w+)/g))
      expect(index, line).toBe(head.indexOf(` ${name} `) + 1);
  // A script has a line for everyone, and an interleaving for everyone who works.
  const active = report.scripted ? names : rows.flatMap(({ inside }) => inside);
  for (const name of active) expect(rows.map(({ actor }) => actor)).toContain(name);
}

for (const { id, scenarios, scripts = [] } of steps) {
  // Only a scenario with a bug prints a trace.
  test.for(scenarios.filter(({ expects }) => expects === 'bug'))(`step ${id}, $name`, async (scenario) => {
    expectOwnColumns(scenarioReport(await explore(scenario, lab.own, { maxOrders: 1_500, seed: 1 })));
  });

  test.for(scripts)(`step ${id}, $name`, async (script, { skip }) => {
    const report = await scriptReport(script);
    if (report.skipped !== undefined) skip(report.skipped);
    expectOwnColumns(report);
  });
}

test('the callers of all() take turns in every run', { repeats: 19 }, async () => {
  const script = steps
    .flatMap(({ scripts = [] }) => scripts)
    .find(({ name }) => name.endsWith('all or none'));
  if (script === undefined) throw new Error('the script is missing');
  const report = await scriptReport(script);
  expectOwnColumns(report);
  const lines = report.shown?.lines ?? [];
  expect(lines.map(({ inside }) => inside.length)).toEqual([1, 0, 1, 0, 1, 0, 1, 0]);
  for (const { who, keys } of lines) expect(keys).toEqual({ x: `held by ${who}`, y: `held by ${who}` });
});
