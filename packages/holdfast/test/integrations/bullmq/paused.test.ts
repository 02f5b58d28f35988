/** Jobs whose semaphore an operator has paused. */
import { describe, expect, test } from 'vitest';
import type { Holdfast, Semaphore } from '../../../src/index.ts';
import { startApp, type WorkerSetup } from './app.ts';

/** A semaphore that is kept remembers the limit that the server has reported. */
function keptSemaphores(): WorkerSetup {
  const kept = new Map<string, Semaphore>();
  const of = (holdfast: Holdfast, name: string, limit: number) =>
    kept.getOrInsertComputed(name, () => holdfast.semaphore(name, { limit }));
  return {
    lockOf({ data: { name, limit = 1, total } }, holdfast) {
      const own = of(holdfast, name, limit);
      return total ? holdfast.all([own, of(holdfast, 'total', total)]) : own;
    },
  };
}

describe.concurrent.each([
  ['new semaphore objects', (): WorkerSetup => ({})],
  ['kept semaphore objects', keptSemaphores],
])('with %s', (_, setUp) => {
  test.for([2, 5])(
    'a paused tenant keeps no permit of a total of %i, and holds up no other',
    async (total) => {
      await using app = await startApp();
      await app.startWorker(setUp());
      const operator = app.outside.semaphore('paused');
      await operator.setLimit(0);
      await app.park(10, { name: 'paused', limit: 3, total });
      await app.add(total, { name: 'other', limit: 5, total, until: 'checked' });
      await app.until('the whole total for the other tenant', () => app.runs.length === total);
      expect(app.runsOf('paused')).toEqual([]);
      app.open('checked');
      await operator.removeLimit();
      await app.completed(10 + total);
      expect([app.errors, app.failures]).toEqual([[], []]);
    },
  );

  test('a backlog that arose in a pause runs at its full limit, and by priority', async () => {
    await using app = await startApp();
    await app.startWorker(setUp());
    const operator = app.outside.semaphore('api');
    await operator.setLimit(0);
    for (let i = 0; i < 12; i++)
      await app.park(1, { name: 'api', limit: 3, until: i === 0 ? 'first' : 'full' }, { priority: 10 });
    const [urgent] = await app.park(1, { name: 'api', limit: 3, until: 'full' }, { priority: 1 });
    await app.waiters(4, 'api', 'semaphore');
    await operator.removeLimit();
    await app.until('three running jobs', () => app.runs.length === 3);
    app.open('first');
    await app.until('a fourth job', () => app.runs.length === 4);
    expect(app.runs.map(({ id }) => id)).toContain(urgent.id);
    app.open('full');
    await app.completed(13);
    expect([app.peaks.api, app.errors, app.failures]).toEqual([3, [], []]);
  });
});
