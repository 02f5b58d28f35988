// node mock-timers-calls.mjs WHEN [PORT]: makes calls that need no time to pass, in memory or on a server, and
// prints the name of each that has ended. The timers of node:test are mocked `before` the import, `after` it, or
// only `during` it.
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { connect } from './connect.mjs';

const [when, port] = process.argv.slice(2);
const { setImmediate: realImmediate, setTimeout: realTimeout } = globalThis;
const turn = () => new Promise((resolve) => realImmediate(resolve));
const { client } = port ? await connect('ioredis', port) : {};
await client?.ping();

if (when !== 'after') mock.timers.enable();
const { Holdfast, MemoryServer } = await import('../../../bundle/index.js');
if (when === 'after') mock.timers.enable();
if (when === 'during') mock.timers.reset();

const server = new MemoryServer();
const open = () => new Holdfast(client ?? server, { prefix: when });
const thrice = (call) => Promise.all([call(), call(), call()]);

const CALLS = {
  'a free lock': (holdfast) => holdfast.lock('free').use(turn),
  'a busy lock': (holdfast) => thrice(() => holdfast.lock('busy').use(turn)),
  'local turns': (holdfast) => thrice(() => holdfast.lock('turns', { localTurns: true }).use(turn)),
  'a semaphore': (holdfast) => thrice(() => holdfast.semaphore('permits', { limit: 2 }).use(turn)),
  'a set': (holdfast) => holdfast.all([holdfast.lock('a'), holdfast.lock('b')]).use(turn),
  'a flight': (holdfast) => thrice(() => holdfast.singleFlight('flight', turn)),
  'a drain': async (holdfast) => {
    await holdfast.lock('drained').use(turn);
    await holdfast.close({ drainMs: 1_000 });
  },
  async 'a wait that ends with the last millisecond of a tick'(holdfast) {
    if (client || when === 'during') return;
    await using _ = await open().lock('taken').acquire();
    const waiting = holdfast.lock('taken', { waitMs: 2_000 }).acquire();
    await turn();
    mock.timers.tick(2_000);
    await assert.rejects(waiting, { code: 'HOLDFAST_ACQUIRE_TIMEOUT' });
  },
  async 'a timer beside busy callers'(holdfast) {
    if (when !== 'during') return;
    const held = await holdfast.lock('loop').acquire();
    let hasFired = false;
    const loops = [holdfast, open()].map(async (caller) => {
      while (!hasFired) await caller.lock('loop').use(() => {});
    });
    await turn();
    realTimeout(() => {
      hasFired = true;
    }, 20);
    await Promise.all([held.release(), ...loops]);
  },
};

for (const [name, call] of Object.entries(CALLS)) {
  await call(open());
  console.log(name);
}
process.exit();
