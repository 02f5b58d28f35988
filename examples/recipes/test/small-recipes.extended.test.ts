/** Recipes that two instances in one process can show. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { sharedServer } from '../../../packages/holdfast/test/suites/shared-server.ts';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { adoptOrAcquire } from '../src/adopt-or-acquire.ts';
import { requestLockOf } from '../src/request-lock.ts';
import { holdFor } from '../src/user-lock.ts';

const server = sharedServer();

function instance(waitMs = 60_000): Holdfast {
  const redis = new Redis(server.url);
  const holdfast = new Holdfast(redis, { prefix: false, waitMs }).on('warning', () => {});
  onTestFinished(() => holdfast.close().finally(() => redis.disconnect()));
  return holdfast;
}

it("requestLock runs one function at a time, and keeps a refresh's result after a lost lease", async () => {
  const [first, second] = [requestLockOf(instance()), requestLockOf(instance())];
  const refresh = async () => server.command('SET', 'uses', Number(await server.command('GET', 'uses')) + 1);
  await Promise.all(Array.from({ length: 20 }, (_, n) => (n % 2 ? first : second)('session', refresh)));
  expect(await server.command('GET', 'uses')).toBe('20');
  expect(await first('session', () => server.command('DEL', 'session'))).toBe(1);
});

it('a job that comes twice waits for its first run, and a late one still gets the lock', async () => {
  const [web, worker] = [instance(), instance()];
  const lease = await web.lock('order').acquire();
  const job = { name: 'order', lease: lease.detach({ ttlMs: 60_000 }) };
  const adopted = await adoptOrAcquire(worker, job);
  const duplicate = adoptOrAcquire(worker, job);
  await eventually(async () => (await web.inspect('order')).queueLength === 1);
  await adopted.release();
  const late = { name: 'order', lease: (await duplicate).detach({ ttlMs: 200 }) };
  await eventually(async () => (await server.command('EXISTS', 'order')) === 0);
  expect((await adoptOrAcquire(worker, late)).isHeld).toBe(true);
});

it("a late job outlasts the instance's waitMs behind another holder", async () => {
  const [web, worker] = [instance(), instance(200)];
  const job = { name: 'export', lease: (await web.lock('export').acquire()).detach({ ttlMs: 200 }) };
  const other = await web.lock('export').acquire();
  const late = Promise.allSettled([adoptOrAcquire(worker, job)]);
  await sleep(1_000);
  await other.release();
  expect(await late).toMatchObject([{ status: 'fulfilled' }]);
});

it("the guide's line releases a user's lock on a double click", async () => {
  const guide = readFileSync(new URL('../lock-for-a-user.md', import.meta.url), 'utf8');
  const release = new Function('report', `return ${/^await (report\.tryUse.*)/m.exec(guide)?.[1]}`);
  const locks = [instance().lock('report'), instance().lock('report')] as const;
  for (let n = 0; n < 20; n++) {
    await holdFor(locks[0], 'ann');
    await Promise.all(locks.map((lock) => release(lock)));
    expect(await server.command('EXISTS', 'report')).toBe(0);
  }
});

/**
 * Runs the guide's workflow as a durable engine does: it calls the handler again for each step, replays the
 * finished steps, and abandons the call after a new one. Every step that succeeds is delivered twice.
 */
async function runWorkflow(runId: string, work: (text: string) => Promise<void>): Promise<void> {
  const guide = readFileSync(new URL('../lock-across-workflow-steps.md', import.meta.url), 'utf8');
  const [code] = /^async function fulfil.*?^}$/ms.exec(guide) ?? [];
  const handler = new Function('holdfast', 'console', `return ${code}`)(instance(), { log: work });
  const finished = new Map<string, Promise<unknown>>();
  let isAbandoned = true;
  while (isAbandoned) {
    isAbandoned = await new Promise<boolean>((resolve, reject) => {
      async function run(id: string, step: () => Promise<unknown>) {
        if (finished.has(id)) return finished.get(id);
        finished.set(id, step().then(step));
        await Promise.allSettled([finished.get(id)]);
        resolve(true);
        return new Promise(() => {});
      }
      handler({ event: { data: { id: 42 } }, runId, step: { run } }).then(() => resolve(false), reject);
    });
  }
}

it("the guide's workflow keeps its lock across repeated steps, and frees it even if one fails", async () => {
  const order: string[] = [];
  const runs = ['declined', 'paid', 'also paid'].map((runId) =>
    runWorkflow(runId, async (text) => {
      if (order.at(-1) !== runId) order.push(runId);
      expect(await server.command('EXISTS', 'order:42')).toBe(1);
      if (runId === 'declined' && text === 'charging') throw new Error(runId);
    }).catch(String),
  );
  expect(await Promise.all(runs)).toEqual(['Error: declined', undefined, undefined]);
  expect(order).toHaveLength(3);
  expect(await server.command('EXISTS', 'order:42')).toBe(0);
});
