/** Handles write errors on stdout and stderr, and flushes them before exit. */
import { EXIT } from './say/exit.ts';
import { Failure } from './say/failure.ts';
import { report } from './say/report.ts';

/** A broken pipe (`holdfast ls | head`), or a closed terminal. */
const NOBODY_READS = new Set(['EPIPE', 'EIO']);

/** Ignores broken pipes, so that `run` does not abandon its command. Any other stdout error, such as a full disk, is fatal. */
export function ignoreEarlyEnd(json: boolean): void {
  process.stderr.on('error', () => {});
  process.stdout.on('error', ({ code = '', message }: NodeJS.ErrnoException) => {
    if (NOBODY_READS.has(code)) return;
    process.exit(report(new Failure(`cannot write to stdout: ${message}`, EXIT.output), json));
  });
}

/** Resolves when all output has been written. `process.exit` would drop what a full pipe has not accepted yet. */
export async function written(): Promise<void> {
  await Promise.all([process.stdout, process.stderr].map(taken));
}

function taken(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => {
    stream.write('', () => resolve());
  });
}
