/** The shared fence of a quorum's node: see the invariant in `lua/parts/quorum-lock/shared-fence.lua`. */
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../../testkit/src/random.ts';
import { A, B, C, HOUR, LIVE, NOW, scriptServer } from '../support/scripts.ts';

const { run, command, hoursLeft, scores } = scriptServer();
const GROUP = '7';
const keysOf = (name: string) => [name, `${name}:fence`, `${name}:queue`, `${name}:offers`, 'shared'];
const shortKeysOf = (name: string) => [name, `${name}:fence`, 'shared'];
const entryOf = (who: string) => `${who} 20000 q ${LIVE}`;

const vote = (name: string, who: string, stamp: number, waits = false) =>
  run('vote', keysOf(name), [who, HOUR, stamp, waits ? entryOf(who) : '', NOW, HOUR, GROUP]);
const take = (name: string, who: string, stamp: number) =>
  run('take', shortKeysOf(name), [`${who}:${stamp}`, HOUR, stamp, GROUP]);
const release = (name: string, who: string, stamp: number) =>
  run('release', keysOf(name), [who, '', '', stamp, '', '', '', GROUP]);
const topUp = (name: string, who: string, token: number) =>
  run('topUp', shortKeysOf(name), [`${who}:${token}`, HOUR, token, GROUP]);
const adopt = (name: string, from: string, who: string, stamp: number) =>
  run('adopt', shortKeysOf(name), [from, who, HOUR, stamp, 0, GROUP]);
const ownToken = async (name: string) => Object.values(await scores(`${name}:fence`))[0];

test('a vote leaves an own fence for minutes, and its token in the shared fence for two days', async () => {
  await vote('a', A, 100);
  expect([await hoursLeft('a:fence'), await hoursLeft('shared')]).toEqual([0, 48]);
  expect(await scores('shared')).toEqual({ [GROUP]: 100 });
});

test('a name without an own fence needs a stamp above its group', async () => {
  await vote('a', A, 100);
  expect(await vote('b', B, 99)).toBe(`stale ${NOW} 100`);
  expect(await vote('b', B, 101)).toMatch(/^yes/);
});

test('a name with an own fence ignores the other names of its group', async () => {
  await vote('a', A, 100);
  await release('a', A, 101);
  await vote('b', B, 200);
  expect(await vote('a', A, 102)).toMatch(/^yes/);
});

describe.each([
  ['a string', ['SET', 'shared', 'mine']],
  ['a list', ['RPUSH', 'shared', 'mine']],
] as const)('if the key holds %s', (_, [name, ...args]) => {
  test('every grant keeps the own fence for two days, and leaves that value alone', async () => {
    await command(name, ...args);
    const before = await command('DUMP', 'shared');
    const grants = [
      () => vote('a', A, 100),
      () => vote('a', B, 101, true).then(() => release('a', A, 102)),
      () => adopt('a', B, C, 103),
      () => command('DEL', 'a').then(() => topUp('a', C, 104)),
    ];
    for (const grant of grants) {
      await command('PEXPIRE', 'a:fence', 60_000);
      await grant();
      expect(await hoursLeft('a:fence')).toBe(48);
    }
    expect(await ownToken('a')).toBe(104);
    expect([await command('DUMP', 'shared'), await hoursLeft('shared')]).toEqual([before, -1]);
  });
});

test.each(['+inf', 2 ** 53 - 1])('the score %s, which is no token, stops no lock', async (score) => {
  await command('ZADD', 'shared', score, GROUP);
  expect(await vote('a', A, 100)).toMatch(/^yes/);
});

test.each([1, 2, 3, 4])('no path accepts an old token while own fences expire (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const pick = <T>(list: readonly T[]) => list[Math.floor(random() * list.length)] as T;
  // Redis 6 refuses take.lua.
  const canTake = await take('probe', A, 1).then(Boolean, () => false);
  const highest = { a: 0, b: 0 };
  const granted = new Set<string>();
  for (let step = 0; step < 250; step++) {
    const [name, who] = [pick(['a', 'b'] as const), `hf1-${step}.one`];
    const stamp = Math.max(1, highest[name] + Math.floor(random() * 12) - 5);
    const valueNow = async () => String((await command('GET', name)) ?? '');
    if (random() < 0.4) await command('DEL', `${name}:fence`);
    if (random() < 0.3) await command('DEL', name);
    if (random() < 0.2) await command('ZADD', `${name}:queue`, NOW, entryOf(`hf1-${step}.two`));
    const before = await valueNow();
    const [holder = ''] = before.split(':');
    const steps = {
      vote: () => vote(name, who, stamp),
      wait: () => vote(name, who, stamp, true),
      take: () => (canTake ? take(name, who, stamp) : Promise.resolve('')),
      release: () => release(name, holder || who, stamp),
      adopt: () => adopt(name, holder || who, who, stamp),
      topUp: () => topUp(name, who, stamp),
    };
    const [path, act] = pick(Object.entries(steps));
    const reply = await act();
    const after = await valueNow();
    const token = Number(after.split(':')[1] ?? 0);
    const isHandOff = after !== before && token > 0 && /^(given|held)/.test(reply);
    if (/^(yes|granted| 1$)/.test(reply) || isHandOff) {
      expect(token, `${path} in step ${step}`).toBeGreaterThan(highest[name]);
      highest[name] = token;
      granted.add(path);
    }
    // A top-up restores a lease that other nodes have granted, so its token may be lower.
    if (reply === 'topped up') highest[name] = Math.max(highest[name], stamp);
    const shared = (await scores('shared'))[GROUP] ?? 0;
    expect(
      Math.min(shared, (await ownToken(name)) ?? shared),
      `${path} in step ${step}`,
    ).toBeGreaterThanOrEqual(highest[name]);
    expect(await hoursLeft(`${name}:fence`), `${path} in step ${step}`).toBeLessThan(1);
  }
  expect([...granted]).toEqual(expect.arrayContaining(['vote', 'wait', 'release', 'adopt']));
});
