/** Reads a source file, normalising its encoding and line endings. */
import { readFile, stat } from 'node:fs/promises';

const MAX_BYTES = 1_000_000;
/** For a file that is named on the command line. Parsing dense code takes several hundred times its size. */
const MAX_NAMED_BYTES = 3_000_000;

export type Skipped =
  | 'too large'
  | 'generated'
  | 'minified'
  | 'binary'
  | 'not readable'
  | 'unsupported language';

export async function readSource(
  path: string,
  named = false,
): Promise<{ readonly text: string } | { readonly skipped: Skipped }> {
  const stats = await stat(path).catch(() => undefined);
  if (!stats?.isFile()) return { skipped: 'not readable' };
  if (stats.size > (named ? MAX_NAMED_BYTES : MAX_BYTES)) return { skipped: 'too large' };
  const bytes = await readFile(path).catch(() => undefined);
  if (bytes === undefined) return { skipped: 'not readable' };
  const decoded = decode(bytes);
  if (decoded === undefined) return { skipped: 'binary' };
  return { text: decoded.replace(/\r\n?/g, '\n').replaceAll('\0', ' ') };
}

/**
 * Decodes UTF-8 or UTF-16 (BOM optional), falling back to Windows-1252. Returns `undefined` for binary data.
 */
function decode(bytes: Uint8Array): string | undefined {
  const begins = (...mark: readonly number[]) => mark.every((byte, i) => bytes[i] === byte);
  if (begins(0xff, 0xfe)) return new TextDecoder('utf-16le').decode(bytes);
  if (begins(0xfe, 0xff)) return new TextDecoder('utf-16be').decode(bytes);
  const zeros = [0, 0];
  const sampleLength = Math.min(bytes.length, 4_096);
  for (let i = 0; i < sampleLength; i++) if (bytes[i] === 0) zeros[i % 2] = (zeros[i % 2] ?? 0) + 1;
  const [even = 0, odd = 0] = zeros;
  // A text file may have a few stray NUL bytes; a binary is full of them.
  if (even + odd > sampleLength / 100) {
    // Code is mostly ASCII, so every second byte is 0.
    if (odd > sampleLength / 4 && even === 0) return new TextDecoder('utf-16le').decode(bytes);
    if (even > sampleLength / 4 && odd === 0) return new TextDecoder('utf-16be').decode(bytes);
    return undefined;
  }
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder('windows-1252').decode(bytes);
  }
}
