/** `inspect` leaves out the waiters of a dead process, and never those of a living one. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { eventually, startCluster, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { BEACON_TTL_MS } from '../../../src/protocol/beacon.ts';
import { startDoomed } from '../../ui/support/doomed.ts';

const OPTIONS = { prefix: 'lock', ttlMs: 600_000, waitMs: 600_000, commandTimeoutMs: 60_000 };
const PATIENTLY = { withinMs: 60_000, everyMs: 250 };

/** Each kind, with a call that takes all of it. The doomed process runs the same text. */
const KINDS = {
  lock: (holdfast: Holdfast) => holdfast.lock('a').acquire(),
  semaphore: (holdfast: Holdfast) => holdfast.semaphore('b', { limit: 1 }).acquire(),
  readWrite: (holdfast: Holdfast) => holdfast.readWrite('c').write.acquire(),
};
type Kind = keyof typeof KINDS;

async function queueOf(holdfast: Holdfast, kind: Kind) {
  const inspect = {
    lock: () => holdfast.inspect('a'),
    semaphore: () => holdfast.semaphore('b').inspect(),
    readWrite: () => holdfast.readWrite('c').inspect(),
  };
  const { queueLength, unconfirmed, queue } = await inspect[kind]();
  const labels = queue.map(
    ({ waiter, unconfirmed: isDoubtful }) => `${waiter.label}${isDoubtful ? '?' : ''}`,
  );
  return { queueLength, unconfirmed, labels };
}

function untilLength(holdfast: Holdfast, kind: Kind, length: number): Promise<unknown> {
  return eventually(async () => (await queueOf(holdfast, kind)).queueLength === length, PATIENTLY);
}

function open(stack: AsyncDisposableStack, client: object, label = 'living'): Holdfast {
  for (const one of [client].flat() as Redis[]) stack.defer(() => one.disconnect());
  const holdfast = stack.use(new Holdfast(client, { ...OPTIONS, label }));
  holdfast.on('warning', () => {});
  return holdfast;
}

/** Each starts its servers, and returns a client and the expression for another one. */
const STORES: Record<string, (stack: AsyncDisposableStack) => Promise<[object, string]>> = {
  async 'one server'(stack) {
    const { url } = stack.use(await startServer());
    return [new Redis(url), `new Redis('${url}')`];
  },
  async 'a Cluster'(stack) {
    const { ports } = stack.use(await startCluster({ replicasPerMaster: 0 }));
    const seeds = [{ host: '127.0.0.1', port: ports[0] ?? 0 }];
    return [new Cluster(seeds), `new Cluster(${JSON.stringify(seeds)})`];
  },
  async 'a quorum'(stack) {
    const urls = await Promise.all([1, 2, 3].map(async () => stack.use(await startServer()).url));
    return [urls.map((url) => new Redis(url)), `${JSON.stringify(urls)}.map((url) => new Redis(url))`];
  },
};

describe.concurrent('inspect', { timeout: 120_000 }, () => {
  test.for(Object.entries(STORES))(
    'on %s finds the living waiter behind dead ones',
    async ([name, start]) => {
      await using stack = new AsyncDisposableStack();
      const [client, expression] = await start(stack);
      const holdfast = open(stack, client);
      const kinds = (Object.keys(KINDS) as Kind[]).filter(
        (kind) => name !== 'a quorum' || kind !== 'readWrite',
      );
      for (const kind of kinds) await KINDS[kind](holdfast);
      // A quorum's semaphore drops waiters that join before their process has subscribed. The first returns.
      const dead = name === 'a quorum' ? 1 : 120;
      const calls = kinds.map((kind) => `for (let i = 0; i < ${dead}; i++) (${KINDS[kind]})(holdfast);`);
      const doomed = stack.use(startDoomed(expression, calls.join('\n')));
      for (const kind of kinds) {
        await untilLength(holdfast, kind, dead);
        KINDS[kind](holdfast).catch(() => {});
        await untilLength(holdfast, kind, dead + 1);
      }
      await doomed.kill();
      for (const kind of kinds) {
        await untilLength(holdfast, kind, 1);
        expect(await queueOf(holdfast, kind), kind).toEqual({ queueLength: 1, labels: ['living'] });
      }
    },
  );

  test.for([
    ['may not subscribe', ['-subscribe']],
    ['may not count subscribers', ['-pubsub']],
    ['loses its subscription', []],
  ] as const)('always counts a process that %s', async ([, rules]) => {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await startServer());
    await server.command('ACL', 'SETUSER', 'default', '+@all', ...rules);
    const holdfast = open(stack, new Redis(server.url));
    await KINDS.lock(holdfast);
    KINDS.lock(holdfast).catch(() => {});
    await untilLength(holdfast, 'lock', 1);
    for (let ms = 0; ms < 1.5 * BEACON_TTL_MS; ms += 500) {
      await sleep(500);
      if (ms === BEACON_TTL_MS) await server.command('ACL', 'SETUSER', 'default', '-subscribe');
      if (ms >= BEACON_TTL_MS) await server.command('CLIENT', 'KILL', 'TYPE', 'pubsub');
      expect(await queueOf(holdfast, 'lock')).toEqual({ queueLength: 1, labels: ['living'] });
    }
  });

  test.for(['has a version without beacons', 'cannot be checked with PUBSUB'])(
    'marks, but counts, a silent process that %s',
    async (reason) => {
      await using stack = new AsyncDisposableStack();
      const server = stack.use(await startServer());
      const holdfast = open(stack, new Redis(server.url));
      await KINDS.lock(holdfast);
      const doomed = stack.use(startDoomed(`new Redis('${server.url}')`, `(${KINDS.lock})(holdfast);`));
      await untilLength(holdfast, 'lock', 1);
      await doomed.kill();
      const key = `lock:holdfast:process:${(await holdfast.inspect('a')).queue[0]?.waiter.clientId}`;
      if (reason.includes('version')) await server.command('SET', key, '{"label":"doomed"}');
      else await server.command('ACL', 'SETUSER', 'default', '-pubsub');
      await eventually(async () => (await queueOf(holdfast, 'lock')).unconfirmed, PATIENTLY);
      expect(await queueOf(holdfast, 'lock')).toEqual({
        queueLength: 1,
        unconfirmed: 1,
        labels: ['doomed?'],
      });
    },
  );

  test('says how much of a very long queue it has not checked', async () => {
    await using stack = new AsyncDisposableStack();
    const holdfast = open(stack, new Redis(stack.use(await startServer()).url));
    await KINDS.lock(holdfast);
    for (let i = 0; i < 5_010; i++) KINDS.lock(holdfast).catch(() => {});
    await untilLength(holdfast, 'lock', 5_010);
    expect((await queueOf(holdfast, 'lock')).unconfirmed).toBe(10);
  });
});
