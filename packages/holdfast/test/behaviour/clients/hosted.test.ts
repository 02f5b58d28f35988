/** What hosted services do: they fail over behind one endpoint, and their passwords expire. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, expect, test, vi } from 'vitest';
import { eventually, type RedisProcess, startReplica, startServer } from '../../../../testkit/src/index.ts';
import { internalsOf } from '../../../src/holdfast-locks.ts';
import { Holdfast, ServerRefusedError } from '../../../src/index.ts';
import { monotonicClock } from '../../../src/util/clock.ts';
import { recorded } from '../support/events.ts';
import { ioredis } from '../support/instance.ts';
import { queued, queueKey } from '../support/server.ts';
import { pass } from '../support/time.ts';

const PATIENT = { withinMs: 30_000 };
const FOREVER = { waitMs: Infinity };

async function channelsAt(server: RedisProcess): Promise<number> {
  return ((await server.command('PUBSUB', 'CHANNELS', '*holdfast*')) as unknown[]).length;
}

/** Like a DNS name: new connections go to the current primary, and existing ones stay where they are. */
async function startEndpoint(primary: () => RedisProcess) {
  const listener = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: primary().port, noDelay: true });
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).pipe(near);
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  return { port: (listener.address() as AddressInfo).port, [Symbol.dispose]: () => void listener.close() };
}

test('after a failover, a subscriber that two instances share moves to the new primary', {
  tags: ['extended'],
  timeout: 90_000,
}, async () => {
  await using old = await startServer();
  await using promoted = await startReplica(old);
  let primary = old;
  using endpoint = await startEndpoint(() => primary);
  const reconnectOnError = (error: Error) => error.message.includes('READONLY');
  await using other = ioredis(endpoint.port, {}, { reconnectOnError });
  await using requests = ioredis(endpoint.port, {}, { reconnectOnError });
  await using background = new Holdfast(requests.client, { prefix: false });

  const leader = await other.holdfast.lock('leader', { ttlMs: 600_000 }).acquire();
  const standby = background.lock('leader').use(() => 'leads', FOREVER);
  let isBusy = true;
  const busy = [other, other, requests].map(async ({ holdfast }) => {
    while (isBusy) await holdfast.lock('till', { ttlMs: 2_000 }).use(() => pass(20), FOREVER);
  });
  const ended = Promise.allSettled([standby, ...busy]);
  await eventually(async () => (await channelsAt(old)) === 3, PATIENT);

  await old.command('FAILOVER', 'TO', '127.0.0.1', promoted.port);
  await eventually(async () => String(await promoted.command('ROLE')).startsWith('master'), PATIENT);
  primary = promoted;

  await eventually(async () => (await channelsAt(promoted)) === 3, PATIENT);
  await eventually(async () => (await channelsAt(old)) === 0, PATIENT);
  isBusy = false;
  await leader.release();
  expect(await standby).toBe('leads');
  await ended;
});

test('after a failover, the subscriber of a lone waiter moves to the new primary', {
  tags: ['extended'],
  timeout: 90_000,
}, async () => {
  await using old = await startServer();
  await using promoted = await startServer();
  let primary = old;
  using endpoint = await startEndpoint(() => primary);
  await using one = ioredis(endpoint.port);
  // The server counts a subscriber before its process has checked that. If the failover overtook the check,
  // that would already move the subscriber.
  const isSubscribedAtOld = async () => {
    const [channel] = (await old.command('PUBSUB', 'CHANNELS', '*holdfast*')) as string[];
    return (
      channel !== undefined && internalsOf(one.holdfast).context.partsForCall().waiters.isSubscribed(channel)
    );
  };
  const handOff = async (server: RedisProcess) => {
    await using other = ioredis(server.port);
    const lease = await other.holdfast.lock('till', { ttlMs: 600_000 }).acquire();
    const waiting = one.holdfast.lock('till').use(() => {}, FOREVER);
    await eventually(async () => (await server.command('ZCARD', queueKey('till'))) === 1, PATIENT);
    await eventually(isSubscribedAtOld, PATIENT);
    await lease.release();
    await waiting;
  };
  await handOff(old);

  primary = promoted;
  one.client.disconnect(true);
  await once(one.client, 'ready');
  await handOff(promoted);
  // Keeps the subscriber in use. It would also be replaced after some idle seconds.
  await promoted.command('SET', 'foreign', 'x');
  const ending = new AbortController();
  const standby = one.holdfast.lock('foreign').acquire({ ...FOREVER, signal: ending.signal });
  await eventually(async () => (await channelsAt(promoted)) === 1, PATIENT).finally(() => ending.abort());
  await expect(standby).rejects.toMatchObject({ name: 'AbortError' });
});

describe.each([
  { word: 'WRONGPASS', stale: 'first' },
  { word: 'NOAUTH', stale: undefined },
])('while the server replies $word', ({ word, stale }) => {
  test('an infinite wait warns and goes on, and its subscriber comes back', { timeout: 90_000 }, async () => {
    let skippedMs = 0;
    using _clock = vi.spyOn(monotonicClock, 'now').mockImplementation(() => performance.now() + skippedMs);
    await using server = await startServer({ password: 'first' });
    await server.command('ACL', 'SETUSER', 'holder', 'on', '>secret', '~*', '&*', '+@all');
    await using holder = ioredis(server.port, {}, { username: 'holder', password: 'secret' });
    await using one = ioredis(server.port, {}, { password: 'first' });
    const channels = async () => (await holder.client.pubsub('CHANNELS')).length;
    const warnings = recorded(one.holdfast, 'warning');
    // A poll that is in flight when its connection is killed gets no reply. The first warning then says that,
    // and the next is due only 30 s later.
    one.holdfast.on('warning', ({ code, message }) => {
      if (code === 'HOLDFAST_STILL_TRYING' && !message.includes(word)) skippedMs += 30_000;
    });
    const lease = await holder.holdfast.lock('migrate', { ttlMs: 600_000 }).acquire();
    const boot = one.holdfast
      .lock('migrate')
      .use(() => 'migrated', FOREVER)
      .catch((error: unknown) => error);
    await queued(server, 'migrate', 1);
    await eventually(async () => (await channels()) === 1, PATIENT);

    one.client.options.password = stale;
    await holder.client.acl('SETUSER', 'default', 'resetpass', '>second');
    await holder.client.call('CLIENT', 'KILL', 'USER', 'default');
    const isWarned = () =>
      warnings.some(({ code, message }) => code === 'HOLDFAST_STILL_TRYING' && message.includes(word));
    expect(await Promise.race([boot, eventually(isWarned, PATIENT)])).toBe(true);
    await expect(one.holdfast.lock('other').acquire({ waitMs: 600_000 })).rejects.toThrow(ServerRefusedError);

    one.client.options.password = 'second';
    await eventually(async () => (await channels()) === 1, PATIENT);
    await lease.release();
    expect(await boot).toBe('migrated');
  });
});
