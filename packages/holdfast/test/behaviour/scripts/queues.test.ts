/** The rules that all four loops which serve a queue have in common. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { A, B, C, HOUR, LIVE, NOW, scriptServer } from '../support/scripts.ts';

const { run, command, scores, messages } = scriptServer();
const LOCK = ['main', 'fence', 'queue', 'offers'];
const SHARED = ['main', 'queue', 'offers'];

/** The holder in a sorted set of leases, and the ms for which it has its lease. */
async function leaseInSet() {
  const [member, endsUs = 0] = Object.entries(await scores('main')).find(([, score]) => score > 1e12) ?? [];
  return member && { holder: member.split(' ')[0], ms: (endsUs - NOW) / 1_000 };
}

describe.each([
  {
    what: 'a lock',
    wants: 'p',
    acquire: (who: string, entry = '', ticket = '') => run('acquire', LOCK, [who, HOUR, entry, ticket]),
    release: (own = '', ...tickets: string[]) => run('release', LOCK, [A, own, '', '', '', '', ...tickets]),
    // Its expiry is in real time, so the server's log tells how long it is.
    async lease() {
      const log = (await command('SLOWLOG', 'GET', 100)) as [number, number, number, string[]][];
      const [, , , last = []] = log.find(([, , , [name]]) => name === 'set' || name === 'del') ?? [];
      return last[0] === 'set' ? { holder: last[2]?.split(':')[0], ms: Number(last[4]) } : undefined;
    },
  },
  {
    what: 'a semaphore',
    wants: '1 0 p',
    acquire: (who: string, entry = '', ticket = '') =>
      run('semaphoreAcquire', SHARED, [who, 1, HOUR, 1, 0, entry, ticket, HOUR]),
    release: (own = '', ...tickets: string[]) =>
      run('semaphoreRelease', SHARED, [A, 1, '', 0, '', 0, own, ...tickets]),
    lease: leaseInSet,
  },
  {
    what: 'a read-write lock',
    wants: 'w p',
    acquire: (who: string, entry = '', ticket = '') =>
      run('readWriteAcquire', SHARED, [who, 'w', HOUR, entry, ticket, HOUR]),
    release: (own = '', ...tickets: string[]) =>
      run('readWriteRelease', SHARED, [A, '', '', 0, own, ...tickets]),
    lease: leaseInSet,
  },
  {
    what: 'a slot of a quorum',
    wants: '1 0 q',
    acquire: (who: string, entry = '', _ticket = '') =>
      run('slotsVote', SHARED, [who, HOUR, who === A ? 100 : 200, 1, 1, 0, entry, NOW, HOUR]),
    release: (_own = '', ...tickets: string[]) =>
      run('slotsRelease', SHARED, [A, 101, '', '', HOUR, '', ...tickets]),
    async lease() {
      const [holder, , endsUs] = String(await command('HGET', 'main', 0)).split(/[: ]/);
      return endsUs && { holder, ms: (Number(endsUs) - NOW) / 1_000 };
    },
  },
])('the queue of $what', ({ wants, acquire, release, lease }) => {
  const isQuorum = wants.endsWith('q');
  const queue = () => scores('queue');

  async function behindHolder({ leaseMs = HOUR, channel = LIVE, waitedUs = 0 } = {}) {
    await command('CONFIG', 'SET', 'slowlog-log-slower-than', 0);
    await acquire(A);
    const entry = `${B} ${leaseMs} ${wants} ${channel}`;
    await command('ZADD', 'queue', NOW - waitedUs, entry);
    return entry;
  }

  test.each([
    { leaseMs: 30_000, waitedUs: 999_999, toldMs: '30000', ms: 30_000 },
    { leaseMs: 30_000, waitedUs: 1_000_000, toldMs: '0', ms: 1_500 },
    { leaseMs: 30_002, waitedUs: 0, toldMs: '0', ms: 1_500 },
  ])('gives $ms of $leaseMs ms to a waiter that joined $waitedUs µs ago', async (row) => {
    await behindHolder(row);
    await release();
    expect((await messages()).map((text) => text.split(' ')[3])).toEqual([row.toldMs]);
    expect([await lease(), await queue()]).toEqual([{ holder: B, ms: row.ms }, {}]);
  });

  test.each([
    { leaseMs: HOUR + 1, waitedUs: 499_999, isAwaited: true },
    { leaseMs: HOUR + 1, waitedUs: 500_000, isAwaited: false },
    { leaseMs: HOUR, waitedUs: 0, isAwaited: false },
  ])('awaits the subscription of a waiter for $leaseMs ms after $waitedUs µs: $isAwaited', async (row) => {
    const entry = await behindHolder({ ...row, channel: 'none' });
    await release();
    const awaited = isQuorum ? [undefined, [entry]] : [{ holder: B, ms: 500 }, []];
    expect([await lease(), Object.keys(await queue())]).toEqual(row.isAwaited ? awaited : [undefined, []]);
  });

  test('skips a waiter whose process has left an offer unanswered, and tells it', async () => {
    await behindHolder();
    await command('ZADD', 'offers', NOW, LIVE);
    await release();
    expect([await lease(), await queue(), await messages()]).toEqual([undefined, {}, [`${B} ask`]]);
  });

  test.each(['publish', 'pubsub'])('grants nothing, and keeps the waiter, without %s', async (denied) => {
    const entry = await behindHolder();
    await command('ACL', 'SETUSER', 'default', `-${denied}`);
    onTestFinished(async () => void (await command('ACL', 'SETUSER', 'default', `+${denied}`)));
    expect(await release()).toContain('mute');
    expect([await lease(), await queue()]).toEqual([undefined, { [entry]: NOW }]);
  });

  /** Waiters `hf1-w0` and so on, which joined 2 s, 1.9 s, … ago. */
  async function crowd(count: number, leaseMs = 10_000) {
    await command('CONFIG', 'SET', 'slowlog-log-slower-than', 0);
    await acquire(A);
    for (let i = 0; i < count; i++)
      await command('ZADD', 'queue', NOW - 2_000_000 + i * 100_000, `hf1-w${i} ${leaseMs} ${wants} ${LIVE}`);
  }
  const join = () => acquire(C, `${C} 10000 ${wants} ${LIVE}`);

  test.each([
    { waiters: 9, leaseMs: 10_000, ms: 10_000 },
    { waiters: 7, leaseMs: 10_000, ms: 1_500 },
    { waiters: 9, leaseMs: 30_002, ms: 1_500 },
  ])('gives $ms of $leaseMs ms to the first of $waiters whose process has just joined', async (row) => {
    await crowd(row.waiters, row.leaseMs);
    await join();
    await release();
    expect(await lease()).toEqual({ holder: 'hf1-w0', ms: row.ms });
  });

  test.each([
    { activeUs: 499_999, ms: 10_000 },
    { activeUs: 500_000, ms: 1_500 },
  ])('gives $ms ms to a waiter whose process was active $activeUs µs ago', async ({ activeUs, ms }) => {
    await crowd(9);
    await command('ZADD', 'offers', activeUs - NOW, `active ${LIVE}`);
    await release();
    expect(await lease()).toEqual({ holder: 'hf1-w0', ms });
  });

  test('does not count a poll as activity', async () => {
    await crowd(12);
    await acquire('hf1-w11', `hf1-w11 10000 ${wants} ${LIVE}`, String(NOW - 900_000));
    expect(await scores('offers')).toEqual({});
  });

  test('keeps the record of activity for as long as an offer, and drops old ones', async () => {
    await crowd(9);
    await command('ZADD', 'offers', NOW + 1_000_000, 'other:c', 500_000 - NOW, 'active old:c');
    await command('PEXPIRE', 'offers', HOUR);
    await join();
    expect(await scores('offers')).toEqual({ [`active ${LIVE}`]: -NOW, 'other:c': NOW + 1_000_000 });
    expect(await command('PTTL', 'offers')).toBeGreaterThan(HOUR / 2);
  });

  test.each([
    { ticket: -2_100_000, later: -1_750_000, next: 'hf1-w3', why: 'the first waiter that joined later' },
    { ticket: -2_100_000, later: 0, next: 'hf1-w4', why: 'the last waiter if none joined later' },
    { ticket: -1_950_000, later: -1_750_000, next: 'hf1-w0', why: 'a waiter that was passed over before' },
  ])('hands an unused grant to $why', async ({ ticket, later, next }) => {
    await crowd(5);
    await release('', `${NOW + ticket} ${NOW + later}`);
    expect((await lease()) || {}).toMatchObject({ holder: next });
    const others = [0, 1, 2, 3, 4].map((i) => `hf1-w${i}`).filter((one) => one !== next);
    expect(Object.keys(await queue()).map((entry) => entry.split(' ')[0])).toEqual(others);
  });

  if (!isQuorum) {
    test('takes a waiter out at its last request', async () => {
      const entry = await behindHolder();
      expect(await acquire(B, entry, 'last')).toMatch(/^busy/);
      expect(await queue()).toEqual({});
    });

    test('returns a grant to a last request, with the whole lease', async () => {
      const entry = await behindHolder();
      await release();
      expect(await acquire(B, entry, 'last')).toMatch(new RegExp(`^yours .* ${HOUR}$`));
    });
  }

  test('gives the first waiter its whole lease, without a message, if it polls', async () => {
    await command('CONFIG', 'SET', 'slowlog-log-slower-than', 0);
    const entry = `${B} ${HOUR} ${wants} ${LIVE}`;
    await command('ZADD', 'queue', NOW, entry);
    await acquire(B, entry);
    expect([await lease(), await queue(), await messages()]).toEqual([{ holder: B, ms: HOUR }, {}, []]);
  });
});
