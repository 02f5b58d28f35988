/** Names of the maximum length, in each text that contains names and has a size limit of its own. */
import { expect, test } from 'vitest';
import { Group, summaryOf } from '../../src/hold-times/group.ts';
import { adviceFrom, DeadlockError } from '../../src/index.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { open } from './support/instance.ts';

const server = sharedServer();
/** JSON needs six characters for a control character. */
const longName = (start: string) => start.padEnd(8_192, '\u0001');
const NAMES = [...'abcdefghijklmnopqrst'].map((letter) => longName(`page:${letter}`));

test('an error shortens the name in its message, but not in lockName', async () => {
  await using one = await open(server.port);
  const lock = one.holdfast.lock(longName('busy'));
  await lock.acquire();
  const error = await lock.acquire({ waitMs: 0 }).catch((reason) => reason);
  expect(error.lockName).toBe(lock.name);
  expect(error.message.length).toBeLessThan(1_000);
});

test('a detached lease can be adopted', async () => {
  await using one = await open(server.port);
  const lease = await one.holdfast.semaphore(longName('job'), { limit: 1_000, slots: true }).acquire(1_000);
  expect((await one.holdfast.adopt(await lease.detach())).name).toBe(lease.name);
});

test('a deadlock is found if a holder waits for many such names', async () => {
  await using one = await open(server.port);
  const { holdfast } = one;
  const names = NAMES.slice(0, 4);
  const index = await holdfast.lock('index').acquire();
  const pages = await holdfast.all(names).acquire();
  const waits = names.map((name) => holdfast.lock(name).acquire({ within: index }));
  waits.push(holdfast.lock('index').acquire({ within: pages }));
  await expect(Promise.race(waits)).rejects.toThrow(DeadlockError);
});

test('their groups are short enough for a metric label and for the summary of hold times', async () => {
  await using one = await open(server.port);
  const names = NAMES.map((name) => name.replaceAll('\u0001', 'z'));
  for (const name of names) await one.holdfast.lock(name).use(() => {});
  const groups = one.holdfast.advice().map(({ template, kind }) => new Group(template, kind));
  expect(groups.map(({ template }) => template.length)).toEqual(names.map(() => 512));
  expect(adviceFrom([summaryOf(groups)], names[3])).toMatchObject([
    { template: expect.stringMatching(/^page:dz+\*$/) },
  ]);
});
