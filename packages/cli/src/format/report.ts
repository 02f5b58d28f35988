/** Prints errors to stderr as one line of text or JSON, never as a stack trace. */
import { toFailure } from './failure.ts';
import { printable } from './printable.ts';
import { redact } from './redact.ts';
import { writeMessage } from './stderr.ts';

export function report(error: unknown, json: boolean): number {
  const { message, exitCode } = toFailure(error);
  const line = redact(message).replace(/\s*\n\s*/g, ' ');
  writeMessage(
    json ? `${JSON.stringify({ error: { message: line, exitCode } })}\n` : `holdfast: ${printable(line)}\n`,
  );
  return exitCode;
}

/** Prints an informational message to stderr. */
export function note(text: string, json = false): void {
  const line = redact(text);
  writeMessage(json ? `${JSON.stringify({ note: line })}\n` : `holdfast: ${printable(line)}\n`);
}
