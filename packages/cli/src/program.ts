/** Defines the subcommands. Their implementations load lazily, so `--help` does not load a Redis client. */
import { Command, CommanderError } from 'commander';
import { addLimit, addLs, addRelease, addRun, addShow } from './commands/locks.ts';
import type { ExitWith } from './commands/options.ts';
import { beforeSeparator, insertSeparator } from './commands/separator.ts';
import { addAudit, addDoctor, addTop, addUi } from './commands/server.ts';
import { addCompletion, addDelegates } from './commands/tools.ts';
import { EXIT } from './format/exit.ts';
import { usage } from './format/failure.ts';
import { report } from './format/report.ts';
import { inheritOptions } from './format/suggest.ts';

const DESCRIPTION = `Distributed locks and semaphores on Redis and Valkey: run commands under a lock,
inspect holders and waiters, and find stuck locks.`;

const EXAMPLES = `
Examples:
  holdfast run nightly-report --prefix lock --no-wait --at-least 1m -- ./report.sh
  holdfast run api --prefix lock --limit 5 --wait 1m -- ./call-the-api
  holdfast ls 'invoice:*' --prefix lock
  holdfast audit

Environment:
  REDIS_URL  server URL, unless --url is given (default: redis://127.0.0.1:6379)
  NO_COLOR   disable coloured output

Exit status: 75 lock busy, 76 lease lost, 64 usage error, 69 server unavailable.
See "man holdfast" or docs/tools/cli.md for the full list.`;

/** Runs the program with these arguments. Resolves with the exit code. */
export async function cli(argv: readonly string[]): Promise<number> {
  let code: number = EXIT.ok;
  const program = createProgram(async (work) => {
    code = await work;
  }, argv);
  try {
    await program.parseAsync([...argv], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? EXIT.ok : EXIT.usage;
  }
  return code;
}

/** Builds the command tree, which also drives shell completion and the man page test. */
export function createProgram(exitWith: ExitWith, argv: readonly string[] = []): Command {
  const program = new Command('holdfast').description(DESCRIPTION).exitOverride();
  program
    .configureOutput({
      outputError: (text) => void report(usage(usageMessage(text, argv)), wantsJson(argv)),
    })
    .hook('preAction', (_, subcommand) => inheritOptions(subcommand.opts()))
    .enablePositionalOptions()
    .helpOption('-h, --help', 'show help')
    .helpCommand('help [command]', 'show help for a command')
    .version('4.0.0', '-V, --version', 'show the version')
    .addHelpText('after', EXAMPLES);
  addRun(program, exitWith, argv);
  addLs(program, exitWith);
  addShow(program, exitWith);
  addTop(program, exitWith);
  addUi(program, exitWith);
  addRelease(program, exitWith);
  addLimit(program, exitWith);
  addAudit(program, exitWith);
  addDoctor(program, exitWith);
  addDelegates(program, exitWith);
  addCompletion(program, exitWith);
  return program;
}

function usageMessage(text: string, argv: readonly string[]): string {
  const what = text.replace(/^error: /, '').trim();
  const early = /unknown option/.test(what) && argv[0]?.startsWith('-');
  return `${what} (${early ? 'options go after the subcommand, as in: holdfast ls --json; ' : ''}see --help)`;
}

/**
 * Normalises the arguments: `help run` becomes `run --help`, and `--` is added before the command of `run`.
 */
export function normalizeArgs(argv: readonly string[]): readonly string[] {
  const subcommands = createProgram(async () => {}).commands;
  const [subcommand, of] = argv;
  if (subcommand === 'help' && of !== undefined)
    return subcommands.some((one) => one.name() === of) ? [of, '--help'] : [of];
  return insertSeparator(argv, subcommands.find((one) => one.name() === 'run')?.options ?? []);
}

/**
 * Whether `--json` is set, even if the other arguments are wrong. After `--`, it belongs to the command that
 * `run` starts.
 */
export function wantsJson(argv: readonly string[]): boolean {
  return beforeSeparator(argv).includes('--json');
}
