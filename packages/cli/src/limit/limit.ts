/** `holdfast limit`. */
import { type ConnectionOptions, openSession } from '../connect/session.ts';
import { EXIT } from '../format/exit.ts';
import { Failure } from '../format/failure.ts';
import { visible } from '../format/printable.ts';
import { note } from '../format/report.ts';
import { jsonDocument } from '../format/table.ts';
import { incompleteHint, nameElsewhere, nameHint } from '../inspect/elsewhere.ts';
import { INSPECT } from '../inspect/entry.ts';
import { repeatedPrefixHint } from '../inspect/repeated-prefix.ts';

/** Sets a semaphore's stored limit, and prints the effect on its holders and waiters. */
export async function limit(name: string, permits: number, options: ConnectionOptions): Promise<number> {
  await using session = await openSession(options);
  const { state, holdfast, location } = await session.locks
    .inspect(name, INSPECT.semaphore)
    .catch((error) => {
      // The usual advice is about the flags of `run`.
      if (error?.found !== 'lock') throw error;
      throw new Failure(
        `${visible(name)} is a Holdfast lock, not a semaphore, so it has no limit`,
        EXIT.wrongType,
      );
    });
  const before = state.limit;
  await holdfast.semaphore(location.name).setLimit(permits);
  const { held, queueLength } = (await session.locks.inspect(name, INSPECT.semaphore)).state;
  const others = await nameElsewhere(session, name);
  const hint =
    nameHint(others, 'limit', [name, String(permits)]) ??
    (held || queueLength ? undefined : repeatedPrefixHint(session, 'limit', [name, String(permits)])) ??
    (before === undefined ? incompleteHint(others) : undefined);
  if (hint !== undefined) note(hint, options.json);
  if (options.json) {
    process.stdout.write(jsonDocument({ name, limit: permits, before: before ?? null, held, queueLength }));
    return EXIT.ok;
  }
  const was = `was ${before ?? 'unset'}`;
  const over = (held ?? 0) > permits ? `; new acquires block until at most ${permits - 1} held` : '';
  process.stdout.write(
    `${visible(name)}: limit set to ${permits} (${was}); ${held} held, ${queueLength ?? '?'} waiting${over}\n`,
  );
  return EXIT.ok;
}
