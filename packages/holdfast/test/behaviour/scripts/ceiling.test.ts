/** Long queues and many holders with different limits, on a server and on a node of a quorum. */
import { describe, expect, test } from 'vitest';
import { HOUR, HOUR_US, LIVE, NOW, scriptServer } from '../support/scripts.ts';

const { run, command, messages } = scriptServer();
const KEYS = ['key', 'queue', 'offers'];
const caller = (name: string | number, limit: number) => `hf1-${name}.twelve-chars_${limit}`;
const served = async () => (await messages()).map((text) => text.split(' ')[0]);
let stamp = NOW;

describe.each([
  {
    where: 'a server',
    entry: (who: string) => `${who} ${HOUR} 1 1 p ${LIVE}`,
    ask: (who: string, limit: number, _slot: number, entry = '', ticket = '', ...more: string[]) =>
      run('semaphoreAcquire', KEYS, [who, 1, HOUR, limit, 1, entry, ticket, HOUR, ...more]),
    release: (who: string) => run('semaphoreRelease', KEYS, [who, 1, '', 1, '', 0, 'own']),
    stored: () => command('ZSCORE', 'key', '#limit'),
  },
  {
    where: 'a node of a quorum',
    entry: (who: string) => `${who} ${HOUR} 1 1 q ${LIVE}`,
    ask(who: string, limit: number, slot: number, entry = '', ticket = '', ...more: string[]) {
      stamp += 10;
      return run('slotsVote', KEYS, [
        who,
        HOUR,
        stamp,
        limit,
        1,
        slot,
        entry,
        ticket || stamp,
        HOUR,
        ...more,
      ]);
    },
    release: (who: string) => run('slotsRelease', KEYS, [who, ++stamp, '', '', HOUR]),
    stored: async () => String(await command('HGET', 'key', 'limit')).split(' ')[0],
  },
])('on $where', ({ entry, ask, release, stored }) => {
  const [LOW, HIGH, NEXT] = [caller('low', 1), caller('high', 2), caller('next', 2)];
  const BACKLOG_AT = NOW - 10_000;

  /** Both permits are held, and 1,200 callers with a limit of 1 wait. Each of three calls reads 500 of them. */
  async function fillBehindBacklog() {
    await ask(LOW, 1, 0);
    const waiters = Array.from({ length: 1_200 }, (_, i) => [BACKLOG_AT + 2 * i, entry(caller(i, 1))]);
    await command('ZADD', 'queue', ...waiters.flat());
    for (let i = 0; i < 3; i++) {
      await ask(HIGH, 2, 1);
      await release(HIGH);
    }
    await ask(HIGH, 2, 1);
  }

  test('a hand-off passes a backlog with a lower limit without reading it again', async () => {
    await fillBehindBacklog();
    await ask(NEXT, 2, 1, entry(NEXT));
    await command('CONFIG', 'RESETSTAT');
    await release(HIGH);
    expect(await served()).toEqual([NEXT]);
    const [, reads] = /cmdstat_zrange:calls=(\d+)/.exec(String(await command('INFO', 'commandstats'))) ?? [];
    // Reading 500 waiters would take 50 commands.
    expect(Number(reads)).toBeLessThan(20);
    await release(LOW);
    expect(await served()).toEqual([caller(0, 1)]);
  });

  test('a waiter that regains a place within that backlog is found', async () => {
    await fillBehindBacklog();
    await ask(NEXT, 2, 1, entry(NEXT), String(BACKLOG_AT + 101), '', '1');
    await release(HIGH);
    expect(await served()).toEqual([NEXT]);
  });

  test('a higher version serves the waiters that it raises, behind one with their limit and no version', async () => {
    await ask(LOW, 1, 0);
    const raised = [`${caller('a', 1)}_1`, `${caller('b', 1)}_1`];
    const waiters = [caller('first', 1), ...raised].flatMap((who, i) => [BACKLOG_AT + i, entry(who)]);
    await command('ZADD', 'queue', ...waiters);
    await ask(`${HIGH}_1`, 2, 1, '', '', '1');
    await ask(`${caller('new', 9)}_2`, 9, 8, '', '', '2');
    expect(await served()).toEqual(raised);
  });

  test('a poll raises the stored limit, but only a call lowers it', async () => {
    const waiter = caller('waiter', 1);
    await ask(LOW, 1, 0);
    await ask(HIGH, 2, 1);
    const seen = [];
    for (const [who, limit, more] of [
      [waiter, 1, ['', '1']],
      [waiter, 1, []],
      [NEXT, 2, ['', '1']],
    ] as const) {
      await ask(who, limit, 0, entry(who), String(NOW), ...more);
      seen.push(await stored());
    }
    expect(seen).toEqual(['2', '1', '2']);
  });
});

test.each([
  { others: 2_000, gets: true },
  { others: 2_001, gets: false },
])('leases beyond the first 2,000 count against a lower limit: $others', async ({ others, gets }) => {
  const leases = Array.from({ length: others }, (_, i) => [NOW + HOUR_US, `${caller(i, 5_000)} 1`]);
  await command('ZADD', 'key', 5_000, '#limit', 5_000, '#given', others, '#held', ...leases.flat());
  await command('ZADD', 'queue', NOW, `${caller('low', 1)} ${HOUR} 1 0 p ${LIVE}`);
  await run('semaphoreRelease', KEYS, ['', 0, '', 0, '', 0, 'own']);
  expect(await served()).toEqual(gets ? [caller('low', 1)] : []);
});
