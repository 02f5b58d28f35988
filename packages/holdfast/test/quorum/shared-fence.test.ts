/** Over a quorum, a name leaves a key only for minutes, except where scripts may not touch the shared fence. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { eventually, startProxy } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { PATIENT } from '../suites/timeouts.ts';
import { fenceKey, freshName, Nodes, openQuorum, type Peer } from './support/nodes.ts';

const SHARED = 'holdfast:fences';
const HOUR_MS = 3_600_000;
const NARROW = ['~lock:*', '~holdfast:{lock:*', '~holdfast:process:*', '&holdfast:*', '+@all'];

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start();
});
beforeEach(async () => {
  await nodes.each('FLUSHALL');
});
afterAll(() => nodes[Symbol.asyncDispose]());

const hoursLeft = async (key: string) =>
  (await nodes.each('PTTL', key)).map((ms) => (Number(ms) < 0 ? ms : Math.round(Number(ms) / HOUR_MS)));

async function asUser(...rules: string[]): Promise<Peer> {
  await nodes.each('ACL', 'SETUSER', 'app', 'reset', 'on', '>secret', ...rules);
  return openQuorum(nodes.servers, { client: { username: 'app', password: 'secret' } });
}

async function nodesThatCheckSlots(): Promise<Nodes> {
  const sharded = await Nodes.start(3, { lines: ['cluster-enabled yes'] });
  await sharded.each('CLUSTER', 'ADDSLOTS', ...Array.from({ length: 16_384 }, (_, slot) => String(slot)));
  await eventually(async () =>
    (await sharded.each('CLUSTER', 'INFO')).every((info) => /state:ok/.test(String(info))),
  );
  return sharded;
}

/** The most requests that name the lock which a new instance sends to one node for its first acquire. */
async function requestsOfFirstAcquire({ ports }: Nodes, options: object = {}): Promise<number> {
  const clients = ports.map((port) => new Redis({ host: '127.0.0.1', port, ...options }));
  const spies = clients.map((client) => vi.spyOn(client, 'sendCommand'));
  const holdfast = new Holdfast(clients, { prefix: false, ...PATIENT });
  onTestFinished(async () => {
    await holdfast.close();
    for (const client of clients) client.disconnect();
  });
  const name = freshName();
  await using _ = await holdfast.lock(name).acquire();
  const counts = spies.map(({ mock }) => mock.calls.filter(([{ args }]) => args.includes(name)).length);
  return Math.max(...counts);
}

/** Ways to use a name, each of which resolves with its last token. */
const USES: Record<string, (peer: Peer, name: string) => Promise<number>> = {
  'a single use': ({ holdfast }, name) => holdfast.lock(name).use((lease) => lease.fencingToken),
  async 'repeated uses'(peer, name) {
    await peer.holdfast.lock(name).use(() => peer.drain());
    await peer.drain();
    return peer.holdfast.lock(name).use((lease) => lease.fencingToken);
  },
  async 'a hand-off'({ holdfast, drain }, name) {
    const first = await holdfast.lock(name).acquire();
    await drain();
    const next = holdfast.lock(name).use((lease) => lease.fencingToken);
    await eventually(async () => (await nodes.queues(name)).every((length) => length === 1));
    await first.release();
    return next;
  },
  async 'an adoption'({ holdfast, drain }, name) {
    const first = await holdfast.lock(name).acquire();
    await drain();
    await using adopted = await holdfast.adopt(first.detach());
    return adopted.fencingToken;
  },
};

it.each(Object.entries(USES))('after %s, tokens outlast the own fence and a wrong clock', async (_, use) => {
  const name = freshName();
  await nodes.each('ZADD', fenceKey(name), String((Date.now() + 5 * HOUR_MS) * 1000), 'alone');
  await using before = await nodes.open();
  const token = await use(before, name);
  await before.drain();
  expect([await hoursLeft(fenceKey(name)), await hoursLeft(SHARED)]).toEqual([
    [0, 0, 0],
    [48, 48, 48],
  ]);
  await nodes.each('DEL', fenceKey(name));
  await using after = await openQuorum(nodes.servers);
  expect(await after.holdfast.lock(name).use((lease) => lease.fencingToken)).toBeGreaterThan(token);
});

it.each(Object.entries(USES))(
  'with narrow key patterns, %s keeps the own fence for two days',
  async (_, use) => {
    await using peer = await asUser(...NARROW);
    const name = freshName();
    await peer.holdfast.lock(freshName()).use(() => peer.drain());
    await use(peer, name);
    await peer.drain();
    expect([await hoursLeft(fenceKey(name)), await hoursLeft(SHARED)]).toEqual([
      [48, 48, 48],
      [-2, -2, -2],
    ]);
  },
);

const pool = ({ holdfast }: Peer, name: string) => holdfast.semaphore(name, { limit: 1, slots: true });
const slotToken = (peer: Peer, name: string) => pool(peer, name).use((lease) => lease.fencingToken);

/** Ways to use a semaphore's slot, each of which resolves with its last token. */
const SLOT_USES: typeof USES = {
  'a single use': slotToken,
  async 'a hand-off'(peer, name) {
    const first = await pool(peer, name).acquire();
    await peer.drain();
    const next = slotToken(peer, name);
    await eventually(async () => (await pool(peer, name).inspect()).queueLength === 1);
    await peer.drain();
    await first.release();
    return next;
  },
  async 'an adoption'(peer, name) {
    const first = await pool(peer, name).acquire();
    await peer.drain();
    await using adopted = await peer.holdfast.adopt(first.detach());
    return adopted.fencingToken;
  },
};

it.each(
  Object.entries(SLOT_USES).flatMap(([how, use]) => [[how, false, use] as const, [how, true, use] as const]),
)(
  "after %s, a slot's tokens outlast the key and a wrong clock, with setLimit: %s",
  async (_, setsLimit, use) => {
    const name = freshName();
    await using before = await nodes.open();
    await slotToken(before, name);
    await before.drain();
    await nodes.each('HSET', name, 'f0', String((Date.now() + 5 * HOUR_MS) * 1000));
    const token = await use(before, name);
    await before.drain();
    await nodes.each('DEL', name);
    await using after = await openQuorum(nodes.servers);
    if (setsLimit) await pool(after, name).setLimit(1);
    expect(await slotToken(after, name)).toBeGreaterThan(token);
  },
);

it("a semaphore's key stays for two days only with narrow key patterns", async () => {
  await using wide = await nodes.open();
  await using narrow = await asUser(...NARROW);
  const hours = [];
  for (const peer of [wide, narrow]) {
    const name = freshName();
    await slotToken(peer, name);
    await peer.drain();
    hours.push((await hoursLeft(name)).map((left) => Number(left) >= 48));
  }
  expect(hours).toEqual([
    [false, false, false],
    [true, true, true],
  ]);
});

it('with narrow key patterns, nodes on which a holder has restored its slot vote again', async () => {
  await using peer = await asUser(...NARROW);
  const name = freshName();
  const semaphore = peer.holdfast.semaphore(name, { limit: 2 });
  await using lease = await semaphore.acquire();
  for (const node of [0, 1]) {
    await peer.drain();
    await nodes.server(node).command('DEL', name);
    await lease.renew();
    await eventually(async () => (await nodes.each('EXISTS', name)).every((exists) => Number(exists) === 1));
  }
  expect(await semaphore.use(() => 'granted')).toBe('granted');
  expect(await semaphore.inspect()).toMatchObject({ limit: 2, operatorLimit: undefined });
});

it.each([
  ['narrow key patterns', NARROW],
  ['an emptied script cache', ['~*', '&*', '+@all']],
])('with %s, a node that replies only after each release comes to vote', async (_, rules) => {
  await nodes.each('ACL', 'SETUSER', 'app', 'reset', 'on', '>secret', ...rules);
  const slow = await startProxy(nodes.server(2));
  await using __ = { [Symbol.asyncDispose]: () => slow.shutdown() };
  const client = { username: 'app', password: 'secret' };
  await using peer = await openQuorum([nodes.server(0), nodes.server(1), slow], { client });
  await peer.holdfast.semaphore(freshName(), { limit: 1 }).use(() => peer.drain());
  const hasVoted = async () => {
    const name = freshName();
    await peer.drain();
    slow.silence('down');
    await peer.holdfast.lock(name).use(() => {});
    slow.heal();
    await peer.drain();
    return (await nodes.each('EXISTS', fenceKey(name)))[2] === 1;
  };
  await hasVoted();
  await nodes.each('SCRIPT', 'FLUSH');
  // This one finds the script missing.
  await hasVoted();
  expect(await hasVoted()).toBe(true);
});

it('a lease is released although the key has been forbidden since its grant', async () => {
  await using peer = await asUser('~*', '&*', '+@all');
  const name = freshName();
  const lease = await peer.holdfast.lock(name).acquire();
  await peer.drain();
  await nodes.each('ACL', 'SETUSER', 'app', 'resetkeys', 'resetchannels', ...NARROW);
  expect(await lease.release()).toBe('released');
  await nodes.nothingLeft(name);
});

it('a forbidden name does not make a process give up the shared fence', async () => {
  await using peer = await asUser(...NARROW, `~${SHARED}`);
  await expect(peer.holdfast.lock('admin').tryAcquire()).rejects.toThrow(/permission/);
  const name = freshName();
  await peer.holdfast.lock(name).use(() => peer.drain());
  expect(await hoursLeft(fenceKey(name))).toEqual([0, 0, 0]);
});

it('nodes that check slots grant locks, and keep the own fence for two days', async () => {
  await using sharded = await nodesThatCheckSlots();
  await using peer = await sharded.open();
  const name = freshName();
  await peer.holdfast.lock(name).use(() => peer.drain());
  for (const ms of await sharded.each('PTTL', fenceKey(name))) expect(ms).toBeGreaterThan(47 * HOUR_MS);
});

it.each([
  ['queue commands while they connect', true],
  ['reject commands while they connect', false],
])(
  'with narrow key patterns, the first acquire needs only one vote if the clients %s',
  async (_, enableOfflineQueue) => {
    await nodes.each('ACL', 'SETUSER', 'app', 'reset', 'on', '>secret', ...NARROW);
    await nodes.each('SCRIPT', 'FLUSH');
    expect(
      await requestsOfFirstAcquire(nodes, { username: 'app', password: 'secret', enableOfflineQueue }),
    ).toBe(1);
  },
);

it('on nodes that check slots, the first acquire needs only one vote', async () => {
  await using sharded = await nodesThatCheckSlots();
  expect(await requestsOfFirstAcquire(sharded)).toBe(1);
});
