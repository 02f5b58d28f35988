/** Defines the commands and their options. */
import type { Cleanup } from '@holdfast/example-common';
import { Command, CommanderError } from 'commander';
import { DEFAULT_SECONDS, MAX_ROUND_TRIP_MS } from '../market/market.ts';
import type { Lab } from './lab.ts';
import { listTable } from './list.ts';
import { marketCommand } from './market.ts';
import {
  type MarketOptions,
  parsePositiveInteger,
  parseWholeNumber,
  type RunOptions,
  roundTrip,
  seconds,
} from './options.ts';
import { playCommand } from './play.ts';
import { ALL_STEPS_BOUND, DEFAULT_BOUND, runCommand } from './run.ts';

const ROUND_TRIP_MS = 2;

const OWN_SERVER = `
Starts a temporary redis-server or valkey-server, from PATH or else unpacked
into .servers/. REDIS_URL is never used, because the lab flushes the database.
Set NO_COLOR to disable colours.`;

const CODES = `
Exit codes: 0 as expected, 1 unexpected result or no server, 2 usage error.`;

const MARKET_CODES = `
Exit codes: 0 measured, even if a claim of the book does not hold, 1 failed
measurement or no server, 2 usage error.`;

const ABOUT = `Shows step by step how hand-written Redis locks fail, by running every
interleaving of their commands on a real server. The broken locks are for
teaching only; holdfast exports none of them.`;

const EXAMPLES = `
Examples:
  holdfast-lab run 0
  holdfast-lab run all --html lab.html`;

/** Runs the program with these arguments. Resolves with the exit code. */
export async function cli(words: readonly string[], lab: Lab, cleanup: Cleanup): Promise<number> {
  let code = 0;
  const program = programOf(lab, cleanup, (ended) => {
    code = ended;
  });
  try {
    await program.parseAsync([...words], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? 0 : 2;
  }
  return code;
}

function programOf(lab: Lab, cleanup: Cleanup, ended: (code: number) => void): Command {
  const program = new Command('holdfast-lab').description(ABOUT).exitOverride();
  // Set these before the commands are added, since each command copies the settings of the program when it is
  // made.
  program
    .showHelpAfterError('(run with --help for usage)')
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .addHelpText('after', EXAMPLES);
  program
    .command('list')
    .description('list the steps and their scenarios')
    .action(() => void process.stdout.write(listTable(lab.steps)));
  withOutput(program.command('run'))
    .description("run steps and show each scenario's shortest failing interleaving")
    // Not <step...>: if no step is given, a list of the steps helps more than commander's message about a
    // missing argument.
    .argument('[step...]', 'step ids or names, or "all"')
    .usage('[options] <step...>')
    .option('--seed <n>', 'random seed for sampling', parseWholeNumber, 1)
    .option(
      '--max-orders <n>',
      `sample scenarios that have more interleavings (default: ${DEFAULT_BOUND}; ${ALL_STEPS_BOUND} for all steps)`,
      parsePositiveInteger,
    )
    .option('--market', 'also run the marketplace benchmark')
    .option('--seconds <n>', 'marketplace duration per strategy and load', seconds, DEFAULT_SECONDS)
    .option(
      '--round-trip <ms>',
      "round trip of the marketplace's simulated network; 0 for none",
      roundTrip,
      ROUND_TRIP_MS,
    )
    .addHelpText('after', OWN_SERVER + CODES)
    .action(async (names: string[], options: RunOptions) =>
      ended(await runCommand(lab, names, options, cleanup)),
    );
  program
    .command('play')
    .description('write an interactive page for stepping through the scenarios')
    .argument('[step...]', 'step ids or names, or "all"; only small scenarios are included')
    .usage('[options] <step...>')
    .requiredOption('--html <file>', 'output file (self-contained HTML)')
    .addHelpText('after', OWN_SERVER + CODES)
    .action((names: string[], { html }: { html: string }) => playCommand(lab.steps, names, html, cleanup));
  withOutput(program.command('market'))
    .description(
      'benchmark locking strategies on a marketplace under three loads, and over a simulated network',
    )
    .option('--seconds <n>', 'duration per strategy and load', seconds, DEFAULT_SECONDS)
    .option(
      '--round-trip <ms>',
      `approximate round trip of the network over which the heaviest load runs again, up to ${MAX_ROUND_TRIP_MS}; 0 for loopback only`,
      roundTrip,
      ROUND_TRIP_MS,
    )
    .addHelpText('after', OWN_SERVER + MARKET_CODES)
    .action(async (options: MarketOptions) => ended(await marketCommand(lab, options, cleanup)));
  return program;
}

function withOutput(command: Command): Command {
  return command
    .option('--json', 'print the result as JSON')
    .option('--html <file>', 'write a self-contained HTML report with diagrams and charts');
}
