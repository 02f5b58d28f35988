/** Concurrent calls on Kvrocks. They are sent as batches, and its commands differ from Redis's in details. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Backend, isInstalled, startKvrocks } from '../../../testkit/src/index.ts';
import type { Holdfast } from '../../src/index.ts';
import { type Instance, open } from '../behaviour/support/instance.ts';
import { PRIMITIVES } from '../behaviour/support/primitives.ts';
import { freshName } from '../behaviour/support/server.ts';

interface Contended {
  tryAcquire(): Promise<{ release(): Promise<unknown> } | undefined>;
  use<T>(fn: () => Promise<T>): Promise<T>;
}
type Of = (holdfast: Holdfast, name: string) => Contended;

const reader: Of = (holdfast, name) => holdfast.readWrite(name).read;
const writer: Of = (holdfast, name) => holdfast.readWrite(name).write;
const set: Of = (holdfast, name) => holdfast.all([name, `${name}:2`]);
const mixedSet: Of = (holdfast, name) => holdfast.all([name, holdfast.semaphore(`${name}:2`, { limit: 1 })]);

/** Each of these admits one holder. */
const EXCLUSIVE: readonly { readonly kind: string; readonly of: Of }[] = [
  ...PRIMITIVES,
  { kind: 'set', of: set },
  { kind: 'set with a semaphore', of: mixedSet },
];

const times = <T>(count: number, call: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, i) => call(i)));

describe.runIf(isInstalled('kvrocks'))(
  'on Kvrocks',
  { meta: { warnings: ['HOLDFAST_NO_MESSAGES', 'HOLDFAST_NO_PUBLISH'] } },
  () => {
    let server: Backend;
    let instances: readonly [Instance, Instance];
    beforeAll(async () => {
      server = await startKvrocks();
      instances = [
        await open(server.port, { prefix: 'lock' }),
        await open(server.port, { prefix: 'lock', kind: 'node-redis 6' }),
      ];
    });
    afterAll(async () => {
      await Promise.all(instances.map((one) => one[Symbol.asyncDispose]()));
      await server[Symbol.asyncDispose]();
    });
    const holdfastOf = (i: number) => (instances[i % 2] as Instance).holdfast;

    test.for([
      ...EXCLUSIVE.map(({ kind, of }) => ({ kind, holder: of, rival: of })),
      { kind: 'read lock', holder: reader, rival: writer },
      { kind: 'write lock', holder: writer, rival: reader },
    ])('a held $kind turns concurrent tries away', async ({ holder, rival }) => {
      const name = freshName();
      await holder(holdfastOf(0), name).use(async () => {
        // An instance batches its calls only once it has seen that the server is no sharding proxy.
        for (let round = 0; round < 3; round++)
          expect(await times(10, () => rival(holdfastOf(1), name).tryAcquire())).toEqual(
            Array(10).fill(undefined),
          );
      });
    });

    test.for(EXCLUSIVE)('concurrent callers of a $kind run one at a time', async ({ of }) => {
      const name = freshName();
      let running = 0;
      const work = async () => {
        const seen = ++running;
        await holdfastOf(0).inspect(`${name}:other`);
        running--;
        return seen;
      };
      expect(await times(6, (i) => of(holdfastOf(i), name).use(work))).toEqual(Array(6).fill(1));
    });

    test('concurrent transactions and guarded writes lose no update', async () => {
      const [name, key] = [freshName(), freshName('key')];
      await times(8, async (i) => {
        const lock = holdfastOf(i).lock(name);
        if (i < 6) await lock.transact([['GET', key]], ([n], tx) => tx.write(['SET', key, Number(n) + 1]));
        else await lock.use((lease) => lease.guard([['INCR', key]]));
      });
      const lock = holdfastOf(0).lock(name);
      expect(await lock.transact([['GET', key]], ([count]) => count)).toBe('8');
    });

    test('concurrent flights share one run', async () => {
      const name = freshName();
      let runs = 0;
      const results = await times(8, (i) =>
        holdfastOf(i).singleFlight(name, () => ++runs, { keepMs: 60_000 }),
      );
      expect(results).toEqual(Array(8).fill(1));
    });
  },
);
