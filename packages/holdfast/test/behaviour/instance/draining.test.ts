/** `close({ drainMs })`: running work may finish, new work is rejected, and the next process takes over. */
import { afterEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast, MemoryServer } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { ioredis } from '../support/instance.ts';
import { freshName } from '../support/server.ts';

const server = sharedServer();

const opened: AsyncDisposable[] = [];
afterEach(async () => {
  await Promise.all(opened.splice(0).map((one) => one[Symbol.asyncDispose]()));
});

function onServer(): Holdfast {
  const instance = ioredis(server.port);
  opened.push(instance);
  return instance.holdfast;
}

const memory = new MemoryServer();
const PLACES = [
  { place: 'in memory', open: () => Holdfast.inMemory({ server: memory }) },
  { place: 'on a server', open: onServer },
];
const LONG = { drainMs: 60_000 };

/** A promise that the test resolves. */
function gate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

describe.each(PLACES)('a close that drains, $place', ({ open }) => {
  it('lets running work finish and acquire, rejects other callers, and hands off to the next process', async () => {
    const [old, young] = [open(), open()];
    const names = [freshName(), freshName(), freshName()] as const;
    const [begun, work] = [gate(), gate()];
    const log: string[] = [];
    const running = old.lock(names[0]).use(async (lease) => {
      begun.open();
      await work.opened;
      await old.semaphore(names[1], { limit: 1 }).use(() => log.push('nested'));
      log.push(`finished ${lease.signal.aborted}`);
      return 'done';
    });
    await begun.opened;
    const kept = await old.lock(names[2]).acquire();
    const queueing = old.lock(names[0]).acquire();
    queueing.catch(() => {});
    await eventually(async () => (await young.inspect(names[0])).queueLength === 1);
    const next = young.lock(names[0]).use(() => log.push('next'));
    const closing = old.close(LONG).then(() => log.push('closed'));
    await expect(queueing).rejects.toMatchObject({ name: 'ClosedError' });
    for (const refused of [
      old.lock(freshName()).tryAcquire(),
      old.semaphore(freshName(), { limit: 1 }).acquire(),
      old.readWrite(freshName()).read.acquire(),
      old.all([freshName(), freshName()]).acquire(),
    ])
      await expect(refused).rejects.toMatchObject({ name: 'ClosedError' });
    expect(kept.remainingMs()).toBeGreaterThan(0);
    work.open();
    expect(await running).toBe('done');
    await next;
    expect(await kept.release()).toBe('released');
    await closing;
    expect(log).toEqual(['nested', 'finished false', 'next', 'closed']);
    expect(await young.lock(names[2]).tryAcquire()).toBeDefined();
    await young.close();
  });

  it.each([
    ['a lock', (one: Holdfast) => one.lock(freshName()).tryAcquire()],
    ['a permit', (one: Holdfast) => one.semaphore(freshName(), { limit: 2 }).acquire()],
    ['a reader', (one: Holdfast) => one.readWrite(freshName()).read.acquire()],
    ['several locks', (one: Holdfast) => one.all([freshName(), freshName()]).acquire()],
  ])(
    'waits for the bare lease of %s, up to drainMs',
    { meta: { warnings: ['HOLDFAST_DRAIN_TIMEOUT'] } },
    async (_, acquire) => {
      const [patient, impatient] = [open(), open()];
      const [lease, kept] = [await acquire(patient), await acquire(impatient)];
      const closing = patient.close({ drainMs: 600_000 });
      await impatient.close({ drainMs: 50 });
      expect(kept?.lost?.reason).toBe('closed');
      expect(await lease?.renew()).toBe('renewed');
      expect(await lease?.release()).toBe('released');
      await closing;
    },
  );

  it('does not wait for a lease that was detached or has expired', async () => {
    const old = open();
    const detached = await old.lock(freshName()).acquire();
    const expiring = await old.lock(freshName()).acquire({ ttlMs: 500, renew: false });
    const closing = old.close({ drainMs: 600_000 });
    detached.detach();
    await closing;
    expect(expiring.lost?.reason).toBe('expired');
  });

  it('ends after drainMs or a second close(), and aborts running work', {
    meta: { warnings: ['HOLDFAST_DRAIN_TIMEOUT'] },
  }, async () => {
    for (const end of ['by time', 'by a second close()']) {
      const old = open();
      const begun = gate();
      const running = old.lock(freshName()).use(async ({ signal }) => {
        begun.open();
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
      });
      running.catch(() => {});
      await begun.opened;
      const closing = old.close({ drainMs: end === 'by time' ? 20 : 60_000 });
      if (end !== 'by time') await old.close();
      await closing;
      await expect(running, end).rejects.toMatchObject({ name: 'LeaseLostError', reason: 'closed' });
    }
  });
});

it('waits for an adopted lease, whose holder may acquire more', async () => {
  const holdfast = Holdfast.inMemory();
  const text = (await holdfast.lock('order').acquire()).detach();
  const order = await holdfast.adopt(text);
  const closing = holdfast.close(LONG);
  await holdfast
    .semaphore('bank', { limit: 1 })
    .use(() => expect(order.lost).toBeUndefined(), { within: order });
  expect(await order.release()).toBe('released');
  await closing;
});

it('an unknown option is named', async () => {
  const holdfast = Holdfast.inMemory();
  await expect(holdfast.close({ drainMs: -1 })).rejects.toThrow('drainMs');
  await expect(holdfast.close({ drain: 1 } as object)).rejects.toThrow('"drain"');
  await holdfast.close();
});
