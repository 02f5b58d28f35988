/** Compares the public members of the originals and of our entries by reflection. */
import { expect, test } from 'vitest';
import { type Any, type Libraries, ORIGINALS, OURS, outcomeOf, useWorlds } from './support.ts';

const newWorld = useWorlds();
/** Artefacts of ES5 classes, and a method that redis-semaphore declares as private. */
const NOT_PUBLIC = /^(_|(super_|arguments|caller|getIdentifier)$)/;

function membersOf(value: Any): string[] {
  const names: string[] = [];
  for (let one = value; one && one !== Object.prototype; one = Object.getPrototypeOf(one))
    names.push(...Object.getOwnPropertyNames(one));
  return names.filter((name) => !NOT_PUBLIC.test(name)).map((name) => `${name}: ${typeof value[name]}`);
}

async function surfaceOf(libraries: Libraries): Promise<string[]> {
  await using world = await newWorld();
  const { redlock, fork, redlock4, semaphore } = libraries;
  const objects: Record<string, unknown> = { ...libraries, defaults: semaphore.defaultTimeoutOptions };
  for (const [name, Redlock] of Object.entries({ v5: redlock.default, fork: fork.Redlock, v4: redlock4 })) {
    const instance = new Redlock(world.clients, { retryCount: 0 });
    const lock = await instance.acquire([name], 60_000);
    const error = await instance.acquire([name], 60_000).catch((reason: unknown) => reason);
    const [signal, context] = (await instance.using?.(['using'], 60_000, (...args: unknown[]) => args)) ?? [];
    const { settings, scripts } = instance;
    const parts = {
      Redlock,
      instance,
      settings,
      scripts,
      ...scripts,
      lock,
      error,
      signal,
      context,
      stats: await error.attempts[0],
      released: await instance.release(lock),
    };
    for (const [part, value] of Object.entries(parts)) objects[`${name} ${part}`] = value;
  }
  const classes = Object.keys(ORIGINALS.semaphore).filter((name) => /Mutex|Semaphore/.test(name));
  const hierarchy = classes.flatMap((name) => {
    const sizes = [/Semaphore/, /Multi/].filter((word) => word.test(name)).map(() => 1);
    objects[name] = new semaphore[name](
      name.startsWith('Redlock') ? world.clients : world.redis,
      'a',
      ...sizes,
    );
    return classes.map((base) => `${name} is a ${base}: ${objects[name] instanceof semaphore[base]}`);
  });
  return [
    ...hierarchy,
    ...Object.entries(objects).flatMap(([name, value]) =>
      membersOf(value).map((member) => `${name}.${member}`),
    ),
  ];
}

test('every public member exists, with the same type', async () => {
  const [ours, originals] = [await surfaceOf(OURS), await surfaceOf(ORIGINALS)];
  expect(originals).toContain('v4 instance.acquireWithOptions: function');
  expect(originals.filter((member) => !ours.includes(member))).toEqual([]);
});

test('the constructors accept and reject the same arguments', async () => {
  const outcomes = ({ redlock, redlock4, semaphore }: Libraries) =>
    Promise.all(
      [
        () => new redlock.default([]),
        () => new redlock.default([{}], {}, {}),
        () => new redlock.default([undefined]),
        () => new redlock4([]),
        () => new redlock4([{}], null),
        () => Promise.reject(new redlock4.LockError()),
        () => new semaphore.Mutex(),
        () => new semaphore.Mutex({}, 'a'),
        () => new semaphore.Mutex({}, 'a', { identifier: 'a', externallyAcquiredIdentifier: 'b' }),
        () => new semaphore.RedlockMutex({}, 'a'),
        () => new semaphore.RedlockMutex([], 'a', { acquireAttemptsLimit: 1 }).acquire(),
        () => new semaphore.Semaphore({}, 'a', 0),
        () => new semaphore.Semaphore({}, 'a', '1'),
        () => new semaphore.MultiSemaphore({}, 'a', 1),
      ].map(outcomeOf),
    );
  expect(await outcomes(OURS)).toEqual(await outcomes(ORIGINALS));
});
