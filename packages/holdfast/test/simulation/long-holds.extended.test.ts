/** Holds that last hours, in virtual time. */
import { expect, test } from 'vitest';
import { Holdfast } from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Connection } from './connection.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';

const HOUR_MS = 3_600_000;

test('inspect() shows host, pid and label of a holder after hours', () =>
  play(seed, async ({ time, networkRandom }, owner) => {
    const server = new ModelServer(() => 1_797_000_000_000 + time.now);
    const connection = new Connection({ time, server, random: networkRandom, log: () => {} }, owner, true);
    const shown: object[] = [];
    await using holdfast = new Holdfast(connection, { prefix: false, label: 'night job' });
    await holdfast.lock('report', { ttlMs: 600_000 }).use(async () => {
      for (let hour = 0; hour < 5; hour++) {
        await new Promise((resolve) => setTimeout(resolve, HOUR_MS));
        shown.push(await holdfast.inspect('report'));
      }
    });
    expect(shown.length).toBe(5);
    for (const one of shown)
      expect(one).toMatchObject({ state: 'held', holder: { pid: process.pid, label: 'night job' } });
  }));
