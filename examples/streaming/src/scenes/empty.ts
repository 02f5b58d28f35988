import { good } from '@holdfast/example-common';
import { leave, type SceneContext } from '../context.ts';
import { SEATS } from '../protocol.ts';
import type { Result } from '../result.ts';

/** Checks for leaks by acquiring all slots in one call. */
export async function empty(context: SceneContext): Promise<Result['end']> {
  const { output, server, seats } = context;
  output.heading('6  All subscribers leave');
  await Promise.all(server.monitor.open.map(({ subscriber }) => leave(context, subscriber)));
  const { held, queueLength: waiting } = await seats.inspect();
  const all = await seats.tryAcquire(SEATS.limit);
  const more = await seats.tryAcquire();
  const slots = all?.slots.map(({ slot }) => slot).join(', ');
  await Promise.all([all?.release(), more?.release()]);
  output.print(
    `   Redis: ${held} held, ${waiting} waiting. One tryAcquire(${SEATS.limit}) acquired slots ${good(slots ?? 'none')}.`,
  );
  return { held, waiting, allAtOnce: all !== undefined, oneMore: more !== undefined };
}
