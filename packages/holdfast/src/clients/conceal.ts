/**
 * Keeps the user's data out of traces. Tracing agents hide the value of a SET, but record the text of every
 * argument of a script. So the adapters of the clients that they trace pass such data as Buffers whose text is
 * `?`.
 */
import { type Command, wireArguments } from './client.ts';

/** `wireArguments`, with the command's `values` concealed, for a client that takes Buffers too. */
export function concealedArguments(command: Command, key?: (k: string) => string): string[] {
  const words = wireArguments(command, key);
  if (!command.values?.length) return words;
  const values = new Set(command.values);
  for (let i = words.length - (command.tail?.length ?? 0); i < words.length; i++) {
    const word = words[i] as string;
    if (values.has(word)) words[i] = concealed(word) as unknown as string;
  }
  return words;
}

function concealed(text: string): Buffer {
  const buffer = Buffer.from(text);
  buffer.toString = concealedText;
  return buffer;
}

/** A caller that names an encoding, such as a stream, needs the data itself. */
function concealedText(this: Buffer, encoding?: BufferEncoding, start?: number, end?: number): string {
  return encoding === undefined ? '?' : Buffer.prototype.toString.call(this, encoding, start, end);
}
