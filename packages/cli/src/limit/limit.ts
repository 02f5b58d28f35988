/** `holdfast limit`. */
import { type ConnectionOptions, openSession } from '../connect/session.ts';
import { EXIT } from '../format/exit.ts';
import { visible } from '../format/printable.ts';
import { jsonDocument } from '../format/table.ts';

/** Sets a semaphore's stored limit, and prints the effect on its holders and waiters. */
export async function limit(name: string, permits: number, options: ConnectionOptions): Promise<number> {
  await using session = await openSession(options);
  const semaphore = session.holdfast.semaphore(name);
  const { limit: before } = await semaphore.inspect();
  await semaphore.setLimit(permits);
  const { held, queueLength } = await semaphore.inspect();
  if (options.json) {
    process.stdout.write(jsonDocument({ name, limit: permits, before: before ?? null, held, queueLength }));
    return EXIT.ok;
  }
  const was = `was ${before ?? 'unset'}`;
  const over = held > permits ? `; new acquires block until at most ${permits - 1} held` : '';
  process.stdout.write(
    `${visible(name)}: limit set to ${permits} (${was}); ${held} held, ${queueLength} waiting${over}\n`,
  );
  return EXIT.ok;
}
