/**
 * Makes every public call many times, each with 100 kB in its closure and 100 kB in its async context.
 * Reports what is still in the heap afterwards, while the instances are open. Needs `--expose-gc`.
 */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { useForRequest, useForStream } from 'holdfast/http';
import { connect } from './connect.mjs';

const CALLS_PER_CASE = 50;
const NAMES_PER_CASE = 10;
const LONG_MS = 600_000;

const { module, port } = JSON.parse(process.argv[2]);
const { Holdfast, MemoryServer } = await import(
  module === undefined ? 'holdfast' : pathToFileURL(module).href
);
const server = new MemoryServer();
async function open() {
  const options = { ttlMs: LONG_MS, waitMs: LONG_MS, commandTimeoutMs: 30_000 };
  if (port === undefined) return Holdfast.inMemory({ ...options, server });
  return new Holdfast((await connect('ioredis', port)).client, { prefix: false, ...options });
}
const [here, there] = [await open(), await open()];
for (const one of [here, there]) one.on('warning', () => {});
/** Like a signal for shutdown, it outlives all calls. */
const { signal: lasting } = new AbortController();

const TIMED_OUT = { name: /^(AcquireTimeoutError|ConnectionError)$/ };
const throwing = (data) => () => {
  throw Object.assign(new RangeError('failed'), { data });
};
function abortedSoon(data) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(Object.assign(new RangeError('aborted'), { data })), 10);
  return controller.signal;
}

/** A new string each time, so that a call that keeps one shows in the size of the heap. */
const largeText = () => Buffer.alloc(100_000, 'x').toString();

const cases = [];
/**
 * `blocker` takes the name in another instance: for the whole case (`held`), or only at its start
 * (`contended`).
 */
const add = (title, call, blocker, blocks) => cases.push({ title, call, blocker, blocks });
const lockOf = (holdfast, name) => holdfast.lock(name);
const semaphoreOf = (holdfast, name) => holdfast.semaphore(name, { limit: 1, slots: true });
const writeOf = (holdfast, name) => holdfast.readWrite(name).write;

/** The cases of a call that waits for a lease and runs a function under it. */
function addWaiting(title, use, blocker) {
  const succeeds = (name, data) => use(name, () => data.length, { signal: lasting });
  add(`${title}, free`, (name, data, i) => succeeds(`${name}:${i}`, data));
  add(`${title}, contended`, succeeds, blocker, 'contended');
  add(`${title}, leaves an abort listener`, (name, data, i) =>
    use(`${name}:${i}`, ({ signal }) => signal.addEventListener('abort', () => data)),
  );
  add(`${title}, throws`, (name, data) => assert.rejects(use(name, throwing(data)), { name: 'RangeError' }));
  const fails = (optionsOf, error) => (name, data) =>
    assert.rejects(
      use(name, () => data, optionsOf(data)),
      error,
    );
  add(
    `${title}, times out`,
    fails(() => ({ waitMs: 20, signal: lasting }), TIMED_OUT),
    blocker,
    'held',
  );
  add(
    `${title}, aborted`,
    fails((data) => ({ signal: abortedSoon(data) }), RangeError),
    blocker,
    'held',
  );
  add(`${title}, outlasts its lease`, (name, data, i) => {
    const hang = ({ signal }) => sleep(LONG_MS, data, { signal });
    // On a busy machine, the grant itself may take longer than maxHoldMs.
    return assert.rejects(use(`${name}:${i}`, hang, { maxHoldMs: 200, waitMs: 1_000 }));
  });
}

for (const [title, targetOf, blocker = targetOf] of [
  ['lock', lockOf],
  ['lock with localTurns', (holdfast, name) => holdfast.lock(name, { localTurns: true }), lockOf],
  ['semaphore', semaphoreOf],
  ['read', (holdfast, name) => holdfast.readWrite(name).read, writeOf],
  ['write', writeOf],
  ['upgradeable', (holdfast, name) => holdfast.readWrite(name).upgradeable],
  ['all', (holdfast, name) => holdfast.all([name, semaphoreOf(holdfast, `${name}:seats`)])],
]) {
  addWaiting(`${title}.use`, (name, fn, options) => targetOf(here, name).use(fn, options), blocker);
  const acquire = async (name) => (await targetOf(here, name).acquire({ signal: lasting })).release();
  add(`${title}.acquire`, acquire, blocker, 'contended');
  add(`${title}.tryAcquire`, async (name) => (await targetOf(here, name).tryAcquire())?.release());
  if (here.lock('any').tryUse)
    add(`${title}.tryUse`, (name, data) => targetOf(here, name).tryUse(() => data));
}

addWaiting('singleFlight', (name, fn, options) => here.singleFlight(name, fn, options), lockOf);
add(
  'singleFlight, gives up at the first refusal',
  (name, data) =>
    assert.rejects(
      here.singleFlight(name, () => data, { waitMs: 0 }),
      TIMED_OUT,
    ),
  lockOf,
  'held',
);
const either = (i) => (Math.floor(i / NAMES_PER_CASE) % 2 === 0 ? here : there);
add('singleFlight, shared', (name, data, i) => either(i).singleFlight(name, () => sleep(20, data.length)));
add('singleFlight, fails twice', (name, data, i) =>
  assert.rejects(either(i).singleFlight(name, () => sleep(20).then(throwing(data)))),
);
add('singleFlight, unencodable', (name, data, i) =>
  assert.rejects(
    either(i).singleFlight(name, () => [1n, data]),
    { name: 'ResultError' },
  ),
);
add('singleFlight, kept', async (name, data) => {
  const codec = { encode: String, decode: () => data };
  for (let hit = 0; hit < 2; hit++) await here.singleFlight(name, () => 1, { keepMs: LONG_MS, codec });
});
add('singleFlight, outlasts its callers', async (name, data) => {
  await assert
    .rejects(
      here.singleFlight(name, () => sleep(100, data.length), { waitMs: 50 }),
      TIMED_OUT,
    )
    .catch(() => {});
  await here.lock(name).use(() => {});
});
if (here.forget)
  add('forget', (name, data) =>
    here.singleFlight(name, () => here.forget(name).then(() => data.length), { keepMs: LONG_MS }),
  );

async function leadOnce(name, work) {
  const stop = new AbortController();
  const fn = () => {
    stop.abort();
    return work();
  };
  await here.lead(name, fn, { signal: stop.signal });
}
add('lead, free', (name, data, i) => leadOnce(`${name}:${i}`, () => data));
add('lead, contended', (name, data) => leadOnce(name, () => data), lockOf, 'contended');
add('lead, throws', (name, data) => leadOnce(name, throwing(data)));
add(
  'lead, aborted',
  (name, data) => here.lead(name, () => data, { signal: abortedSoon(data) }),
  lockOf,
  'held',
);

add('renew and stopRenewing', (name) =>
  here.lock(name).use(async (lease) => {
    await lease.renew();
    lease.stopRenewing();
  }),
);
if (port !== undefined)
  add('guard', (name) => here.lock(name).use((lease) => lease.guard([['DEL', `{${name}}:row`]])));
if (port !== undefined && here.lock('any').transact)
  for (const [title, targetOf] of [
    ['lock', lockOf],
    ['all', (holdfast, name) => holdfast.all([name, `${name}:other`])],
  ]) {
    const transact = (name, fn, options) => {
      const write = (_, tx) => {
        tx.write(['SET', `{${name}}:row`, largeText()]);
        return fn(tx);
      };
      const reads = [
        ['GET', `{${name}}:row`],
        ['HEXISTS', `{${name}}:hash`, largeText()],
      ];
      return targetOf(here, name).transact(reads, write, options);
    };
    addWaiting(`${title}.transact`, transact, lockOf);
  }
add('detach and adopt', async (name) => {
  const text = (await here.lock(name).acquire()).detach();
  await (await there.adopt(text)).release();
  await assert.rejects(there.adopt(text), { name: 'NotAdoptedError' });
});
add('upgrade and downgrade', (name) =>
  here.readWrite(name).upgradeable.use(async (lease) => {
    const reader = await there.readWrite(name).read.tryAcquire();
    await Promise.all([lease.upgrade({ signal: lasting }), reader?.release()]);
    await lease.downgrade();
  }),
);
add('nested, reentrant', (name, data) => {
  const lock = here.lock(name, { reentrant: true });
  return lock.use(() => lock.use(() => here.lock(`${name}:inner`).use(() => data)));
});
add('nested, deadlocked', (name, data) =>
  assert.rejects(
    here.lock(name).use(() => here.lock(name).use(() => data)),
    { name: 'DeadlockError' },
  ),
);
for (const [title, of, targetOf = of] of [
  ['lock', lockOf],
  ['semaphore', semaphoreOf],
  ['readWrite', (holdfast, name) => holdfast.readWrite(name), writeOf],
]) {
  const inspect = (name) => (of === lockOf ? here.inspect(name) : of(here, name).inspect());
  add(`${title}.inspect`, inspect, targetOf, 'held');
  add(`${title}.forceRelease`, (name) => {
    const evict = ({ fencingToken }) => of(there, name).forceRelease(fencingToken);
    return assert.rejects(targetOf(here, name).use(evict), { name: 'LeaseLostError' });
  });
}
add('useForRequest', (name, data) => {
  const response = new ServerResponse({ method: 'GET' });
  return useForRequest(here.lock(name), response, () => response.emit('finish', data), { signal: lasting });
});
for (const [title, consume] of [
  ['read', (stream) => stream.toArray()],
  ['cancelled', (stream) => new Promise((resolve) => stream.destroy().once('close', resolve))],
])
  add(`useForStream, ${title}`, (name, data) =>
    useForStream(here.lock(name), () => Readable.from([data]), { signal: lasting }).then(consume),
  );
add('setLimit', (name) => here.semaphore(name).setLimit(2));
add('removeLimit', (name) => here.semaphore(name).removeLimit());
add('advice', () => here.advice());
add('on and off', (_, data) => {
  const listener = () => data;
  here.on('acquired', listener).off('acquired', listener);
});
add('close', async (name, data) => {
  const holdfast = Holdfast.inMemory({ server });
  const leading = holdfast.lead(name, () => data, { signal: lasting });
  await holdfast.singleFlight(`${name}:flight`, () => data.length, { signal: lasting, waitMs: LONG_MS });
  await Promise.all([holdfast.close(), leading]);
});

const context = new AsyncLocalStorage();

/** Returns weak references to what the calls held. */
async function play({ call, blocker, blocks }, prefix) {
  const names = Array.from({ length: NAMES_PER_CASE }, (_, i) => `${prefix}:${i}`);
  const leases = await Promise.all(names.map((name) => blocker?.(there, name).acquire()));
  const held = [];
  const ballast = () => {
    const data = new Array(12_500).fill(0.5);
    held.push(new WeakRef(data));
    return data;
  };
  const calls = Promise.all(
    Array.from({ length: CALLS_PER_CASE }, (_, i) =>
      context.run(ballast(), call, names[i % names.length], ballast(), i),
    ),
  );
  await (blocks === 'contended' ? sleep(20) : calls);
  await Promise.all([calls, ...leases.map((lease) => lease?.release())]);
  return held;
}

async function heapUsed() {
  await nextTurn();
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

// Opens the subscriber connections, which keep the context in which they were made.
for (const [holder, waiter] of [
  [here, there],
  [there, here],
]) {
  const lease = await holder.lock('warm-up').acquire();
  const waiting = waiter.lock('warm-up').use(() => {});
  while ((await holder.inspect('warm-up')).queueLength === 0) await sleep(5);
  await Promise.all([lease.release(), waiting]);
}

const before = await heapUsed();
const held = new Map();
for (const [i, one] of cases.entries()) {
  console.log(one.title);
  held.set(one.title, await play(one, `case${i}`));
}

process.on('message', async () => {
  const grownBytes = (await heapUsed()) - before;
  const counts = [...held].map(([title, refs]) => [title, refs.filter((ref) => ref.deref()).length]);
  process.send({ grownBytes, retained: Object.fromEntries(counts.filter(([, count]) => count > 0)) });
});
process.send({ calls: cases.length * CALLS_PER_CASE });
