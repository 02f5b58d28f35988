/** Handles write errors on stdout and stderr, and flushes them before exit. */
import { EXIT } from './format/exit.ts';
import { Failure } from './format/failure.ts';
import { report } from './format/report.ts';
import { flushMessages } from './format/stderr.ts';

/** A broken pipe (`holdfast ls | head`), or a closed terminal. */
const BROKEN_PIPE = new Set(['EPIPE', 'EIO']);

/**
 * Ignores broken pipes, so that `run` does not abandon its command. Any other stdout error, such as a full
 * disk, is fatal.
 */
export function handleOutputErrors(json: boolean): void {
  process.stderr.on('error', () => {});
  process.stdout.on('error', ({ code = '', message }: NodeJS.ErrnoException) => {
    if (BROKEN_PIPE.has(code)) return;
    process.exit(report(new Failure(`cannot write to stdout: ${message}`, EXIT.output), json));
  });
}

/**
 * Resolves when all output has been written. `process.exit` would drop what a full pipe has not accepted yet.
 */
export async function flushOutput(): Promise<void> {
  await flushMessages();
  await Promise.all([process.stdout, process.stderr].map(flush));
}

function flush(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => {
    stream.write('', () => resolve());
  });
}
