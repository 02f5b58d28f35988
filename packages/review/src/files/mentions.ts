/** Searches files that were not parsed. */
import type { SourceFile } from './find.ts';
import { readSource } from './read.ts';

/** Those of the names that occur as an identifier in one of the files. */
export function namesMentioned(
  names: readonly string[],
  files: readonly Pick<SourceFile, 'path' | 'named'>[],
): Set<string> {
  const [wanted, found] = [new Set(names), new Set<string>()];
  if (wanted.size === 0) return found;
  for (const file of files) {
    const read = readSource(file.path, file.named);
    if (!('text' in read)) continue;
    // A Ruby method may end in `!` or `?`.
    for (const [marked, plain = ''] of read.text.matchAll(/([\w$]+)[!?]?/g))
      for (const name of [marked, plain]) if (wanted.has(name)) found.add(name);
  }
  return found;
}
