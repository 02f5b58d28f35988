/**
 * `npm run gauntlet`: injects faults, checks the histories, and verifies the checks against deliberately
 * broken locks.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { assertReplaceable } from '@holdfast/review/dist/report-file.js';
import { findServer } from '@holdfast/testkit';
import { Command, InvalidArgumentError, Option } from 'commander';
import { formatViolation } from './check/violation.ts';
import { pageOf, type RunInfo } from './report/page.ts';
import { tableOf } from './report/table.ts';
import { seconds } from './report/text.ts';
import { runAll, type ScenarioResult, worstStatus } from './run.ts';
import { scenarios } from './scenarios/index.ts';
import type { Scenario } from './scenarios/scenario.ts';

interface Options {
  readonly full?: true;
  readonly only: readonly string[];
  readonly except: readonly string[];
  readonly seed: number;
  readonly json?: true;
  readonly page?: string;
  readonly list?: true;
}

const HELP_FOOTER = `
Exit codes: 0 passed, 1 violation, 2 usage error or no server, 3 inconclusive
(too few faults hit, or a control went undetected).
Starts its own servers on 127.0.0.1. The histories of failed runs are kept,
and their directory is printed at the end.`;

function parseSeed(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected an integer from 0 to 999999999.');
  return Number(text);
}

function parsePage(file: string): string {
  try {
    assertReplaceable(file);
  } catch (error) {
    throw new InvalidArgumentError(`It cannot be written: ${(error as Error).message}.`);
  }
  return file;
}

const program = new Command('gauntlet')
  .description('Inject process, network, server and clock faults, and check the resulting histories.')
  .option('--full', 'run every scenario at full length')
  .addOption(
    new Option('--only <scenario...>', 'run only these scenarios')
      .choices(scenarios.map(({ id }) => id))
      .default([] as string[], 'all'),
  )
  .addOption(
    new Option('--except <scenario...>', 'leave out these scenarios')
      .choices(scenarios.map(({ id }) => id))
      .default([] as string[], 'none')
      .conflicts('only'),
  )
  .option('--seed <n>', 'seed for the fault schedule (default: random)', parseSeed)
  .option('--json', 'print the results as JSON')
  .option('--page <file>', 'write the results as Markdown', parsePage)
  .option('--list', 'list the scenarios')
  .addHelpText('after', HELP_FOOTER)
  .showHelpAfterError('(run with --help for usage)')
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2));

const options = program.parse().opts<Options>();
const full = options.full === true;
const seed = options.seed ?? Math.floor(Math.random() * 1e9);

function chosen(): Scenario[] {
  if (options.only.length > 0) return scenarios.filter(({ id }) => options.only.includes(id));
  return scenarios.filter(({ id, onlyFull }) => (full || !onlyFull) && !options.except.includes(id));
}

if (options.list) {
  for (const { id, what, onlyFull } of scenarios)
    console.log(`${id.padEnd(18)} ${what}${onlyFull ? ' (--full only)' : ''}`);
  process.exit(0);
}

const server = await findServer();
if (server === undefined) {
  console.error('redis-server or valkey-server not found: install one, or see CONTRIBUTING.md.');
  process.exit(2);
}

const log = (text: string) => void process.stderr.write(`${text}\n`);
log(`Seed ${seed}; ${server.label}; Node ${process.version}`);
const from = performance.now();
const all = await runAll(chosen(), { full, seed }, log);
const head: RunInfo = {
  date: new Date().toISOString().slice(0, 10),
  seed,
  full,
  server: server.label,
  node: process.version,
  clients: versions(),
  cores: availableParallelism(),
  tookMs: performance.now() - from,
};

function versions(): string[] {
  const require = createRequire(import.meta.url);
  return ['ioredis', 'ioredis5', 'iovalkey', 'redis', 'redis5', '@valkey/valkey-glide'].map((name) => {
    // Read the file, since some packages do not allow importing their package.json.
    const files = (require.resolve.paths(name) ?? []).map((folder) => join(folder, name, 'package.json'));
    const text = readFileSync(files.find((file) => existsSync(file)) ?? '', 'utf8');
    const { version, name: real } = JSON.parse(text) as { version: string; name: string };
    return `${real} ${version}`;
  });
}

function printResults(ran: readonly ScenarioResult[]): void {
  console.log(tableOf(ran));
  for (const { outcomes } of ran)
    for (const { what, violations, folder, notes, explained } of outcomes) {
      for (const one of violations.slice(0, 20)) console.log(`${what}: ${formatViolation(one)}`);
      if (violations.length > 20) console.log(`${what}: and ${violations.length - 20} more`);
      if (folder !== undefined) console.log(`${what}: the histories are in ${folder}`);
      if (notes.length > 0) console.log(`${what}: ${notes.join('; ')}`);
      if (explained > 0) console.log(`${what}: ${explained} overlaps or losses explained by data loss`);
    }
}

const status = worstStatus(all.flatMap(({ outcomes }) => outcomes));
if (options.json) console.log(JSON.stringify({ ...head, standing: status, ran: all }, null, 2));
else {
  printResults(all);
  console.log(`\nSeed ${seed}: ${status}, ${seconds(head.tookMs)}`);
}
if (options.page !== undefined) writeFileSync(options.page, pageOf(head, all));
process.exitCode = { held: 0, violated: 1, inconclusive: 3 }[status];
