/** Finds the prefixes that applications use, for advice after a scan that stopped early or found nothing. */
import { servers, unreachableShards } from '../connect/servers.ts';
import type { Session } from '../connect/session.ts';
import { shellWord } from '../format/suggest.ts';
import { prefixOfHelperKey } from '../internal.ts';
import { scanKeys } from './scan.ts';

/** The server filters the keys, so this gets much further than a scan that has to read each of them. */
const SEARCH = { pattern: '*:holdfast:*', maxKeys: 100_000, withinMs: 2_000 };
const MAX_NAMED = 5;

type Target = Pick<Session, 'connections' | 'prefix'> & { readonly proxied?: boolean };

/** Without their colon, those with the most keys first. Never rejects. */
export async function prefixesInUse(session: Pick<Session, 'connections'>): Promise<string[]> {
  return (await search(session)).seen;
}

async function search({
  connections,
}: Pick<Session, 'connections'>): Promise<{ seen: string[]; cut: boolean }> {
  const counts = new Map<string, number>();
  const count = async (keys: readonly string[]): Promise<void> => {
    for (const prefix of keys.map(prefixOfHelperKey))
      if (prefix !== undefined) counts.set(prefix, (counts.get(prefix) ?? 0) + 1);
  };
  const scans = await Promise.allSettled(
    servers(connections).map(({ redis }) => scanKeys(redis, SEARCH, count)),
  );
  const seen = [...counts].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1)).map(([prefix]) => prefix);
  return { seen, cut: scans.some((scan) => scan.status === 'fulfilled' && scan.value.cut !== undefined) };
}

/** For example `pass --prefix (seen: billing, shop)`. */
export function passPrefixText(seen: readonly string[]): string {
  return seen.length === 0 ? 'pass --prefix' : `pass --prefix (${seenText(seen)})`;
}

function seenText(seen: readonly string[]): string {
  const more = seen.length > MAX_NAMED ? ` and ${seen.length - MAX_NAMED} more` : '';
  return `seen: ${seen.slice(0, MAX_NAMED).map(shellWord).join(', ')}${more}`;
}

/** Advice for a `--prefix` under which nothing was found, if it seems to be mistyped. */
export async function wrongPrefixHint(target: Target): Promise<string | undefined> {
  if (target.prefix === '' || target.proxied || unreachableShards(target.connections).length > 0)
    return undefined;
  const own = target.prefix.replace(/:$/, '');
  const { seen, cut } = await search(target);
  if (seen.includes(own) || (seen.length === 0 && !cut)) return undefined;
  const caveat = cut ? ', but the search was incomplete' : '';
  const advice = seen.length === 0 ? '' : `; try another --prefix (${seenText(seen)})`;
  return `no sign of the prefix ${shellWord(own)}${caveat}${advice}`;
}
