/* Progress output: plain lines in a pipe, a live status block on a TTY, or nothing with --json. */

import { liveOutput } from './live-output.ts';
import { paint } from './paint.ts';

export interface Output {
  /** A heading, with an empty line before it. */
  heading(text: string): void;
  print(...lines: string[]): void;
  /** Pauses for the reader, on a TTY only. */
  pause(): Promise<void>;
  /** Stops output and restores the terminal. Idempotent. */
  close(): void;
}

/** Renders the status block for the given width. Called once per frame. */
export type Block = (width: number) => string[];
export type OutputFactory = (block: Block) => Output;

/** The live block needs a terminal that can move its cursor, and some room. */
export function chooseOutput(json: boolean): OutputFactory {
  if (json) return silentOutput;
  const { isTTY, columns, rows } = process.stdout;
  return isTTY && process.env.TERM !== 'dumb' && columns >= 60 && rows >= 16 ? liveOutput : plainOutput;
}

function plainOutput(): Output {
  let open = true;
  const print = (...lines: string[]) => {
    if (open) for (const line of lines) process.stdout.write(`${line}\n`);
  };
  return {
    print,
    heading: (text) => print('', paint('bold', text)),
    pause: async () => {},
    close: () => {
      open = false;
    },
  };
}

/** For `--json`: the one document is written at the end. */
function silentOutput(): Output {
  return { print() {}, heading() {}, pause: async () => {}, close() {} };
}
