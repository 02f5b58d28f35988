/** Delegates `bench`, `lab` and `review` to their own programs. */
import { createRequire } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { EXIT } from './format/exit.ts';
import { unavailable } from './format/failure.ts';

type Subcommand = 'bench' | 'lab' | 'review';

/** The path is the same from `dist/` and from `bundle/`. */
const BUNDLED_REVIEWER = new URL('../../review/bundle/main.js', import.meta.url);

const IN_A_CLONE = 'It is not on npm. Run it from a clone of the Holdfast repository: npm ci && npm run';
const ADVICE: Readonly<Record<Exclude<Subcommand, 'review'>, string>> = {
  bench: `${IN_A_CLONE} bench -- --quick`,
  lab: `${IN_A_CLONE} lab -- list`,
};

/** Runs the program in this process, and resolves with its exit code. */
export async function delegate(subcommand: Subcommand, args: readonly string[]): Promise<number> {
  const program = resolveProgram(subcommand);
  process.argv = [process.execPath, program, ...args];
  await import(pathToFileURL(program).href);
  return Number(process.exitCode ?? EXIT.ok);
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
