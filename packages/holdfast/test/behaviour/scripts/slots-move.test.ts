/** How one node of a quorum moves a semaphore's stray votes. */
import { beforeEach, describe, expect, test } from 'vitest';
import { seededRandom } from '../../../../testkit/src/random.ts';
import { A, B, C, HOUR, HOUR_US, LIVE, NOW, scriptServer } from '../support/scripts.ts';
import { seed } from '../support/seed.ts';

const { run, command } = scriptServer();
const KEYS = ['slots', 'queue', 'offers', 'shared'];
const END = NOW + HOUR_US;
const [a, b] = [`${A}:100`, `${B}:101`];
const reserved = (holder: string) => `${holder}:0`;

const setLimit = (limit: number, stamp: number) => run('slotsLimit', KEYS, [limit, stamp]);
const vote = (value: string, slots: string, entry = '') => {
  const [holder = '', stamp = ''] = value.split(':');
  return run('slotsVote', KEYS, [holder, HOUR, stamp, '', slots.split(',').length, slots, entry, NOW, HOUR]);
};
const move = (value: string, slots: string, nowUs = NOW) =>
  run('slotsMove', ['slots'], [value, slots], { nowUs });
const release = (value: string, stamp: number) => run('slotsRelease', KEYS, [value, stamp, '', '', HOUR]);
const requests = () => command('HGET', 'slots', 'moves');
/** Who has each slot. Only an expiry other than `END` is shown. */
async function votes(count = 3) {
  const values = (await command('HMGET', 'slots', ...Array(count).keys())) as (string | null)[];
  return values.map((value) => value?.replace(` ${END}`, ''));
}

beforeEach(() => setLimit(3, 1));

test('reserves the new slot until the vote would have expired, and is not repeated', async () => {
  await vote(a, '0');
  await move(a, '1', NOW + 5_000);
  await move(a, '2');
  expect([await votes(), await requests()]).toEqual([[undefined, reserved(A), undefined], null]);
});

test('gives a renewal nothing to count until the top-up', async () => {
  const renew = () => run('slotsRenew', ['slots'], [a, HOUR]);
  await vote(a, '0');
  await move(a, '1');
  expect(await renew()).toBe('');
  await run('slotsTopUp', ['slots'], [a, HOUR, '1']);
  expect(await renew()).toBe('1');
});

test('leaves the token on a slot that the vote keeps, and a release frees both', async () => {
  await vote(a, '0,1');
  await move(a, '1,2');
  expect(await votes()).toEqual([undefined, a, reserved(A)]);
  await release(A, 102);
  expect(await votes()).toEqual([undefined, undefined, undefined]);
});

test('never replaces a vote that stays, and swaps two votes once both holders have asked', async () => {
  await vote(a, '0');
  await vote(b, '1');
  await move(a, '1');
  await move(a, '1');
  expect([await votes(2), await requests()]).toEqual([[a, b], `1=${a} `]);
  await move(b, '0');
  expect([await votes(2), await requests()]).toEqual([[reserved(B), reserved(A)], null]);
});

test('takes its slot before a release hands that to a waiter', async () => {
  await setLimit(2, 2);
  await vote(a, '1');
  await vote(b, '0');
  await vote(`${C}:102`, '0', `${C} ${HOUR} 1 0 q ${LIVE}`);
  await move(a, '0');
  await release(b, 103);
  expect(await votes(2)).toEqual([reserved(A), expect.stringContaining(`${C}:103`)]);
});

test('does not apply to a later vote for the same acquire, even if it was waiting', async () => {
  await vote(a, '0');
  await vote(b, '1');
  await move(a, '1');
  await vote(`${A}:102`, '2');
  await release(b, 103);
  await move(a, '1');
  expect([await votes(), await requests()]).toEqual([[undefined, undefined, `${A}:102`], null]);
});

test('brings back no vote that has expired or was released', async () => {
  await vote(a, '0');
  await move(a, '1', END);
  await release(a, 101);
  await move(a, '1');
  expect([await votes(), await requests()]).toEqual([[undefined, undefined, undefined], null]);
});

test('does not create the key', async () => {
  await command('DEL', 'slots');
  await move(a, '1');
  expect(await command('EXISTS', 'slots')).toBe(0);
});

test.each([2, 0])('does not go to slot 2 under a limit of %i, even if it was waiting', async (limit) => {
  await vote(a, '0');
  await vote(b, '2');
  await move(a, '2');
  await setLimit(limit, 2);
  await release(b, 102);
  await move(a, '2');
  expect([await votes(), await requests()]).toEqual([[a, undefined, undefined], null]);
});

test('in any order of requests, moves each vote as its holder has asked, or not at all', async () => {
  const random = seededRandom(seed);
  const LIMIT = 7;
  const shuffled = () =>
    [...Array(LIMIT).keys()]
      .map((slot) => ({ slot, rank: random() }))
      .sort((x, y) => x.rank - y.rank)
      .map(({ slot }) => slot);
  let moved = 0;
  for (let round = 0; round < 30; round++) {
    await command('DEL', 'slots', 'shared');
    await setLimit(LIMIT, 1);
    const [have, want] = [shuffled(), shuffled()];
    const holders = [1, 1, 2, 2].map((permits, i) => ({
      id: `hf1-${i}.one`,
      token: 100 + i,
      from: have.splice(0, permits),
      // Some requests want the same slot.
      to: (random() < 0.2 ? shuffled() : want).splice(0, permits),
    }));
    for (const { id, token, from } of holders) await vote(`${id}:${token}`, from.join());
    for (const { id, token, to } of shuffled().flatMap((i) => holders[i % 4] ?? []))
      await move(`${id}:${token}`, to.join());
    const after = await votes(LIMIT);
    for (const { id, token, from, to } of holders) {
      const own = after.flatMap((value, slot) => (value?.startsWith(id) ? `${slot} ${value}` : []));
      const on = (slots: number[]) =>
        slots.toSorted().map((slot) => `${slot} ${id}:${from.includes(slot) ? token : 0}`);
      expect([on(from), on(to)]).toContainEqual(own);
      if (String(own) !== String(on(from))) moved++;
    }
  }
  expect(moved).toBeGreaterThan(10);
});

describe('an adoption', () => {
  const adopt = (from: string, to: string, stamp: number, ttlMs: number | '' = HOUR) =>
    run('slotsAdopt', ['slots', 'shared'], [from, to, stamp, ttlMs, '0']);

  test("frees the previous holder's stray vote, which nobody else would release", async () => {
    await vote(a, '1');
    await vote(b, '2');
    expect(await adopt(`${A}:99`, C, 102)).toContain('gone');
    expect(await votes()).toEqual([undefined, undefined, b]);
  });

  test('frees the reservation of a move, and keeps the slots that it adopts', async () => {
    await vote(a, '0,1');
    await move(a, '1,2');
    await adopt(a, C, 102);
    expect(await votes()).toEqual([undefined, `${C}:102`, undefined]);
  });

  test("is not undone by the late undo of the adopter's earlier attempt", async () => {
    await vote(a, '0');
    await adopt(a, C, 102);
    await adopt(a, C, 103);
    await adopt(`${C}:102`, A, 100, '');
    expect(await votes()).toEqual([`${C}:103`, undefined, undefined]);
  });
});
