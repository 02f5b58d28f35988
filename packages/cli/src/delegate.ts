/** Delegates `bench`, `lab` and `review` to their optional packages. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { EXIT } from './format/exit.ts';
import { unavailable } from './format/failure.ts';
import { signalNumber } from './run/command.ts';

type Subcommand = 'bench' | 'lab' | 'review';

const IN_A_CLONE = 'from a clone of the Holdfast repository: npm ci && npm run';
const ADVICE: Readonly<Record<Subcommand, string>> = {
  bench: `It is not on npm. Run it ${IN_A_CLONE} bench -- --quick`,
  lab: `It is not on npm. Run it ${IN_A_CLONE} lab -- list`,
  review:
    'It is not on npm yet. In a clone of the Holdfast repository, run `npm ci && npm run build && npm pack ./packages/review`. ' +
    'Then, in your project, run `npm install --save-dev /path/to/clone/holdfast-review-*.tgz`',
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

function resolveProgram(subcommand: Subcommand): string {
  const name = `@holdfast/${subcommand}`;
  try {
    return createRequire(import.meta.url).resolve(`${name}/dist/main.js`);
  } catch {
    throw unavailable(`${name} is not installed. ${ADVICE[subcommand]}`);
  }
}
