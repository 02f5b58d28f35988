/** Delegates `bench`, `lab` and `review` to their own programs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { EXIT } from './format/exit.ts';
import { unavailable } from './format/failure.ts';
import { signalNumber } from './run/command.ts';

type Subcommand = 'bench' | 'lab' | 'review';

/** The path is the same from `dist/` and from `bundle/`. */
const BUNDLED_REVIEWER = new URL('../../review/bundle/main.js', import.meta.url);

const IN_A_CLONE = 'It is not on npm. Run it from a clone of the Holdfast repository: npm ci && npm run';
const ADVICE: Readonly<Record<Exclude<Subcommand, 'review'>, string>> = {
  bench: `${IN_A_CLONE} bench -- --quick`,
  lab: `${IN_A_CLONE} lab -- list`,
};

/** Runs the program with inherited stdio, and resolves with its exit code. */
export async function delegate(subcommand: Subcommand, args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, [resolveProgram(subcommand), ...args], { stdio: 'inherit' });
  // Ctrl-C on a terminal reaches the child directly. Forwarding it would be a second one, which means "quit
  // now" for many programs.
  const forward = (signal: NodeJS.Signals) =>
    void ((signal === 'SIGINT' && process.stdin.isTTY) || child.kill(signal));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, forward);
  const [code, signal] = await once(child, 'exit');
  return typeof code === 'number' ? code : EXIT.signal + signalNumber(String(signal));
}

/** An installed `@holdfast/review` comes before the bundled one, since the project has chosen its version. */
function resolveProgram(subcommand: Subcommand): string {
  const name = `@holdfast/${subcommand}`;
  try {
    return createRequire(import.meta.url).resolve(`${name}/dist/main.js`);
  } catch {
    if (subcommand === 'review') return fileURLToPath(BUNDLED_REVIEWER);
    throw unavailable(`${name} is not installed. ${ADVICE[subcommand]}`);
  }
}
