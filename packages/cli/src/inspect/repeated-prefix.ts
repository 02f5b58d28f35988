/**
 * Hints for a name that repeats `--prefix`, as when it was copied from a list of whole keys. Such a name is
 * valid, so no command corrects it on a guess.
 */
import type { Session } from '../connect/session.ts';
import { visible } from '../format/printable.ts';
import { note } from '../format/report.ts';
import { shellWord, suggest } from '../format/suggest.ts';

/** For an idle name, or a pattern that matches nothing in use. */
export function repeatedPrefixHint(
  { prefix }: Session,
  subcommand: string,
  [name = '', ...operands]: readonly string[],
  flags: readonly string[] = [],
): string | undefined {
  if (!repeats(prefix, name)) return undefined;
  const command = suggest(subcommand, [name.slice(prefix.length), ...operands], { flags });
  return hintText(prefix, name, `run ${command}`);
}

/** For the live view, whose single line has no room for a whole command. */
export function shortRepeatedPrefixHint({ prefix }: Session, pattern: string): string | undefined {
  if (!repeats(prefix, pattern)) return undefined;
  return `the pattern repeats the prefix; pass ${shellWord(pattern.slice(prefix.length))} instead`;
}

/**
 * For `run`, whose lock is normally idle. It warns only if the name exists as a key, because cron would
 * otherwise mail the hint after every run of a job that really has such a name. Never rejects.
 */
export async function warnOfRepeatedPrefix(
  { prefix, connections }: Session,
  name: string,
  json?: boolean,
): Promise<void> {
  if (!repeats(prefix, name)) return;
  const found = await Promise.all(connections.map(({ client }) => client.exists(name).catch(() => 0)));
  if (found.includes(1))
    note(hintText(prefix, name, `pass the name ${shellWord(name.slice(prefix.length))}`), json);
}

function repeats(prefix: string, name: string): boolean {
  return prefix !== '' && name !== prefix && name.startsWith(prefix);
}

function hintText(prefix: string, name: string, remedy: string): string {
  return `the name repeats the prefix, so it means the key ${visible(prefix + name)}; for ${visible(name)}, ${remedy}`;
}
