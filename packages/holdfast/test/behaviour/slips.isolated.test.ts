/** Calls that compile and look right, but do not do what they seem to. */
import { createHook } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { describe, expect, it } from 'vitest';
import { Holdfast } from '../../src/index.ts';
import { recorded } from './support/events.ts';
import { errorOf } from './support/time.ts';

const KINDS = Object.entries({
  lock: (holdfast: Holdfast) => holdfast.lock('a', { waitMs: 5 }),
  semaphore: (holdfast: Holdfast) => holdfast.semaphore('a', { limit: 1, waitMs: 5 }),
  writer: (holdfast: Holdfast) => holdfast.readWrite('a', { waitMs: 5 }).write,
  upgradeable: (holdfast: Holdfast) => holdfast.readWrite('a', { waitMs: 5 }).upgradeable,
  'all()': (holdfast: Holdfast) => holdfast.all(['a', holdfast.semaphore('b', { limit: 1 })], { waitMs: 5 }),
});

describe.each(KINDS)('%s', (_, make) => {
  it('a method that is called without its lease says how to call it', async () => {
    await using holdfast = Holdfast.inMemory();
    await using lease = await make(holdfast).acquire();
    const methods = [
      'release',
      'renew',
      'guard',
      'detach',
      'remainingMs',
      'stopRenewing',
      'upgrade',
      'downgrade',
    ];
    for (const name of methods.filter((one) => one in lease))
      for (const self of [undefined, new EventEmitter()])
        expect(await errorOf(() => Reflect.get(lease, name).call(self))).toMatchObject({
          code: 'ERR_HOLDFAST_ARGUMENT',
          message: expect.stringContaining(`() => lease.${name}()`),
        });
    expect(lease.isHeld).toBe(true);
  });
});

it('a listener for an event that does not exist gets a warning that lists the events', async () => {
  await using holdfast = Holdfast.inMemory();
  const warnings = recorded(holdfast, 'warning');
  for (const name of ['error', 'lost', 'lockLost', 'error', 'toString'])
    holdfast.on(name as 'lost', () => {});
  expect(warnings.map(({ code }) => code)).toEqual(Array(3).fill('HOLDFAST_UNKNOWN_EVENT'));
  expect(warnings[0]?.message).toMatch(/"error".*lost.*warning/);
});

it('no async resource of Holdfast looks like an open handle', async () => {
  const open: string[] = [];
  const hook = createHook({
    init(_id, type, _trigger, resource: { hasRef?(): boolean }) {
      if (type.startsWith('Holdfast') && resource.hasRef?.() !== false) open.push(type);
    },
  }).enable();
  await using holdfast = Holdfast.inMemory();
  await holdfast.singleFlight('a', () => 1).finally(() => hook.disable());
  expect(open).toEqual([]);
});
