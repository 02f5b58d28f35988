/** Defines the verbs. Their implementations load lazily, so `--help` does not load a Redis client. */
import { Command, CommanderError } from 'commander';
import { EXIT } from './say/exit.ts';
import { usage } from './say/failure.ts';
import { report } from './say/report.ts';
import { addLimit, addLs, addRelease, addRun, addShow } from './verbs/by-name.ts';
import { beforeDashes, withDashes } from './verbs/dashes.ts';
import type { Ended } from './verbs/options.ts';
import { addBenchAndLab, addCompletion } from './verbs/rest.ts';
import { addAudit, addDoctor, addTop, addUi } from './verbs/whole-server.ts';

const ABOUT = `Distributed locks and semaphores on Redis and Valkey: run commands under a lock,
inspect holders and waiters, and find stuck locks.`;

const EXAMPLES = `
Examples:
  holdfast run nightly-report --no-wait --at-least 1m -- ./report.sh
  holdfast run api --limit 5 --wait 1m -- ./call-the-api
  holdfast ls 'invoice:*'
  holdfast audit

Environment:
  REDIS_URL  server URL, unless --url is given (default: redis://127.0.0.1:6379)
  NO_COLOR   disable coloured output

Exit status: 75 lock busy, 76 lease lost, 64 usage error, 69 server unavailable.
See "man holdfast" or docs/cli.md for the full list.`;

/** Runs the program with these arguments. Resolves with the exit code. */
export async function cli(words: readonly string[]): Promise<number> {
  let code: number = EXIT.ok;
  const program = programOf(async (work) => {
    code = await work;
  }, words);
  try {
    await program.parseAsync([...words], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? EXIT.ok : EXIT.usage;
  }
  return code;
}

/** Builds the command tree, which also drives shell completion and the man page test. */
export function programOf(ended: Ended, words: readonly string[] = []): Command {
  const program = new Command('holdfast').description(ABOUT).exitOverride();
  program
    .configureOutput({
      outputError: (text) => void report(usage(wrongUsage(text, words)), jsonWanted(words)),
    })
    .enablePositionalOptions()
    .helpOption('-h, --help', 'show help')
    .helpCommand('help [command]', 'show help for a command')
    .version('1.0.0', '-V, --version', 'show the version')
    .addHelpText('after', EXAMPLES);
  addRun(program, ended, words);
  addLs(program, ended);
  addShow(program, ended);
  addTop(program, ended);
  addUi(program, ended);
  addRelease(program, ended);
  addLimit(program, ended);
  addAudit(program, ended);
  addDoctor(program, ended);
  addBenchAndLab(program, ended);
  addCompletion(program, ended);
  return program;
}

function wrongUsage(text: string, words: readonly string[]): string {
  const what = text.replace(/^error: /, '').trim();
  const early = /unknown option/.test(what) && words[0]?.startsWith('-');
  return `${what} (${early ? 'options go after the subcommand, as in: holdfast ls --json; ' : ''}see --help)`;
}

/** Normalises the arguments: `help run` becomes `run --help`, and `--` is added before the command of `run`. */
export function asMeant(words: readonly string[]): readonly string[] {
  const verbs = programOf(async () => {}).commands;
  const [verb, of] = words;
  if (verb === 'help' && of !== undefined)
    return verbs.some((one) => one.name() === of) ? [of, '--help'] : [of];
  return withDashes(words, verbs.find((one) => one.name() === 'run')?.options ?? []);
}

/** Whether `--json` is set, even if the other arguments are wrong. After `--`, it belongs to the command that `run` starts. */
export function jsonWanted(words: readonly string[]): boolean {
  return beforeDashes(words).includes('--json');
}
