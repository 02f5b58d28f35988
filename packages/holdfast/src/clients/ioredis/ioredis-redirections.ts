/**
 * After a TRYAGAIN or a lost connection, ioredis tries a random node, which answers MOVED. If the client gives
 * up just then, its error does not tell a migrating slot from a dead primary. The primary itself does.
 */
import { atMost } from '../../util/deadline.ts';
import type { IoredisCommander, IoredisOptions } from './ioredis.ts';

const GAVE_UP = 'Too many Cluster redirections. Last error: ';
/** The primary may have frozen, and the caller may have no timeout of its own. */
const PROBE_TIMEOUT_MS = 500;

type Primary = Partial<Pick<IoredisCommander, 'status' | 'call'>> & { readonly options: IoredisOptions };

export function endedWithMoved(error: unknown): boolean {
  return String(error).includes(`${GAVE_UP}ReplyError: MOVED `);
}

/**
 * If the primary says that the keys are migrating, resolves with the error that the client would have given
 * had it asked there last.
 */
export async function migrationError(
  primary: Primary | undefined,
  keyPrefix: string,
  keys: readonly string[],
): Promise<Error | undefined> {
  if (primary?.status !== 'ready' || !primary.call) return undefined;
  // A node adds the prefix itself if that was given in `redisOptions`.
  const prefix = primary.options.keyPrefix ? '' : keyPrefix;
  let refusal = '';
  const probe = primary.call('exists', ...keys.map((key) => prefix + key)).catch((error: unknown) => {
    refusal = String(error);
  });
  await atMost(PROBE_TIMEOUT_MS, probe);
  return /^ReplyError: (ASK|TRYAGAIN) /.test(refusal) ? new Error(GAVE_UP + refusal) : undefined;
}
