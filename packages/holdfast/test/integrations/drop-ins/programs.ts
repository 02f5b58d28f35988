/**
 * Random programs for the differential test. Each call of a `Step` makes one library call, and returns what a
 * program can see of it.
 */
import { seededRandom } from '../../../../testkit/src/index.ts';
import type { Any, Libraries } from './support.ts';

export type Pick = <T>(...choices: T[]) => T;
type Step = () => Promise<unknown>;
type Program = (libraries: Libraries, clients: Any[], pick: Pick, events: Set<string>) => Step;

/**
 * Durations are multiples of this and are compared in this unit, so that the speed of the machine does not
 * matter.
 */
export const UNIT_MS = 600_000;
const LONG_NAME = 'long'.repeat(2_000);

export function seeded(seed: number): Pick {
  const random = seededRandom(seed);
  return (...choices) => choices[Math.floor(random() * choices.length)] as never;
}

/** Server errors name the script, which differs. */
export const describeError = ({ message }: Error): string => message.replace(/ script: .*/, '');

const unitsLeft = ({ expiration }: Any) => expiration && Math.round((expiration - Date.now()) / UNIT_MS);
const namesOf = (pick: Pick) =>
  pick<unknown[]>(
    ['a'],
    ['a'],
    ['b'],
    ['b', 'a'],
    [7],
    ['7', 'ü {x} \n'],
    [LONG_NAME],
    [],
    [''],
    [Buffer.from('b')],
  );
const settingsOf = (pick: Pick) => ({
  retryCount: pick<unknown>(0, 0, 1, 2, undefined, '1', null),
  retryDelay: 1,
  retryJitter: 0,
  driftFactor: pick(undefined, 0.02),
  queue: pick(true, false, undefined),
});

function redlock5(library: 'redlock' | 'fork'): Program {
  return (libraries, clients, pick, events) => {
    const { default: Default, Redlock = Default, Lock } = libraries[library];
    const locks: Any[] = [];
    const keep = (lock: Any) => [locks.push(lock), lock instanceof Lock, lock.resources, unitsLeft(lock)];
    return async () => {
      const redlock = new Redlock(pick<unknown>(clients, new Set(clients)), settingsOf(pick));
      redlock.on('error', (error: Error) => events.add(describeError(error)));
      const duration = pick<unknown>(UNIT_MS, UNIT_MS, UNIT_MS, 2 * UNIT_MS, 3 * UNIT_MS, 1.5, `${UNIT_MS}`);
      const settings = pick<unknown>(undefined, null, {}, { retryCount: 1 }, { retryDelay: undefined });
      const known = pick(...locks.slice(-3));
      const lock =
        known &&
        pick(
          known,
          known,
          { ...known },
          new Lock(redlock, known.resources, known.value, [], known.expiration),
        );
      switch (lock ? pick('acquire', 'acquire', 'using', 'extend', 'release', 'release') : 'acquire') {
        case 'acquire':
          return keep(await redlock.acquire(namesOf(pick), duration, settings));
        case 'extend':
          return [keep(await redlock.extend(lock, duration, settings)), lock.expiration];
        case 'release':
          return [(await redlock.release(lock, settings)).attempts.length, lock.expiration];
        default: {
          const routine = pick<unknown>(
            (signal: Any) => [signal.aborted, signal.error],
            () => Promise.reject(new Error('from the routine')),
            undefined,
          );
          return await redlock.using(namesOf(pick), duration, ...pick([routine], [settings, routine]));
        }
      }
    };
  };
}

const redlock4: Program = ({ redlock4: Redlock }, clients, pick, events) => {
  const locks: Any[] = [];
  return async () => {
    const redlock = new Redlock(clients, settingsOf(pick));
    redlock.on('clientError', (error: Error) => events.add(describeError(error)));
    if (pick(true, false, false)) redlock.retryCount = 1;
    const call = (method: string, ...args: unknown[]): Promise<Any> =>
      pick(true, false)
        ? redlock[method](...args)
        : new Promise((resolve, reject) =>
            redlock[method](...args, (error: unknown, value: unknown) =>
              error ? reject(error) : resolve(value),
            ),
          );
    const ttl = pick<unknown>(UNIT_MS, UNIT_MS, 2 * UNIT_MS, 3 * UNIT_MS, `${UNIT_MS}`, 0);
    const names = pick<unknown>(namesOf(pick), namesOf(pick), 'a', 7);
    const known = pick(...locks.slice(-3));
    const lock =
      known && pick(known, new Redlock.Lock(redlock, known.resource, known.value, known.expiration));
    const acquires = pick('lock', 'acquire', 'lockWithOptions', 'acquireWithOptions');
    const method = lock ? pick(acquires, acquires, 'extend', 'unlock', 'release') : acquires;
    if (method === 'extend') return (await call(method, lock, ttl || UNIT_MS)) === lock;
    if (method !== acquires) return [await call(method, lock), lock.expiration];
    const options = method.endsWith('Options') ? [{ retryCount: pick(0, 2, undefined) }] : [];
    const acquired = await call(method, names, ttl, ...options);
    locks.push(acquired);
    // The original appends a string to the time instead of adding it.
    return [
      acquired instanceof Redlock.Lock,
      acquired.resource,
      typeof ttl === 'number' && unitsLeft(acquired),
    ];
  };
};

const redisSemaphore: Program = ({ semaphore: library }, clients, pick) => {
  const [kind, ...sizes] = pick<[string, ...number[]]>(
    ['Mutex'],
    ['Mutex'],
    ['Mutex'],
    ['Semaphore', pick(1, 2, 1.5, 1e9)],
    ['MultiSemaphore', 4, pick(2, 3, 5)],
  );
  const isQuorum = clients.length > 1;
  const objects: { lock: Any; key: unknown; isNew: boolean }[] = [];
  const releasedByOther = new Set<object>();
  /** Only our `isAcquired` follows the release by another object with the same identifier. */
  const isAcquiredAfter = (object: Any, method: string, result: unknown) => {
    const { lock, key } = object;
    if (method === 'release')
      for (const other of objects)
        if (other.key === key && other.lock.identifier === lock.identifier) releasedByOther.add(other);
    if (method !== 'stopRefresh' && result !== false) releasedByOther.delete(object);
    return releasedByOther.has(object) ? 'may differ' : lock.isAcquired;
  };
  const create = (key: unknown, more: object) => {
    const lock = new library[isQuorum ? `Redlock${kind}` : kind](
      isQuorum ? clients : clients[0],
      key,
      ...sizes,
      {
        lockTimeout: pick<unknown>(2 * UNIT_MS, 3 * UNIT_MS, `${UNIT_MS}`),
        acquireAttemptsLimit: pick<unknown>(1, 2, '2'),
        acquireTimeout: pick(undefined, Infinity),
        retryInterval: pick(0, 1),
        refreshInterval: pick(0, undefined),
        queue: pick(true, false),
        ...more,
      },
    );
    const object = { lock, key, isNew: true };
    objects.push(object);
    return object;
  };
  return async () => {
    const known = pick(...objects.slice(-4));
    const identifier = known?.lock.identifier;
    const named = { identifier: `job: ${objects.length}`.repeat(pick(1, 200)) };
    const choice = known ? pick('new', 'new', 'known', 'known', 'external') : 'new';
    let object = known;
    if (choice === 'new')
      object = create(
        pick<unknown>('a', 'a', 'a', 'a', LONG_NAME, pick<unknown>('', 7)),
        pick<object>(
          {},
          {},
          named,
          { identifierSuffix: 'x' },
          pick<object>({ identifier: '' }, { acquiredExternally: true }),
        ),
      );
    if (choice === 'external')
      object = create(
        known.key,
        pick<object>({ identifier, acquiredExternally: true }, { externallyAcquiredIdentifier: identifier }),
      );
    // Acquiring a semaphore or a RedlockMutex twice under one identifier is an allowed difference.
    const acquires =
      object.isNew || (kind === 'Mutex' && !isQuorum) ? pick('acquire', 'tryAcquire') : 'stopRefresh';
    const method = choice === 'new' ? acquires : pick(acquires, 'release');
    object.isNew = false;
    const result = await object.lock[method]();
    return [kind, choice, method, result, isAcquiredAfter(object, method, result)];
  };
};

export const PROGRAMS = {
  'redlock 5': redlock5('redlock'),
  'the fork': redlock5('fork'),
  'redlock 4': redlock4,
  'redis-semaphore': redisSemaphore,
};

/** Runs one step, and turns its error into data. */
export async function observe(step: Step): Promise<object> {
  try {
    return { result: await step() };
  } catch (error) {
    const { attempts, constructor: type } = error as Any;
    const stats: Any[] = Array.isArray(attempts) ? await Promise.all(attempts) : [];
    return {
      error: describeError(error as Error),
      type: type === TypeError ? 'Error' : type.name,
      attempts: attempts?.length ?? attempts,
      votes: stats.map(({ votesAgainst, quorumSize }) => [
        quorumSize,
        ...[...votesAgainst.values()].map(describeError),
      ]),
    };
  }
}
