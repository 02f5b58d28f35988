/** A user's test that fakes the timers before or after it loads the drop-in, and never advances them. */
const { mock } = require('node:test');
const { Redis } = require('ioredis');

async function main(url, when) {
  const redis = new Redis(url);
  await redis.ping();
  // With the CommonJS build, which Jest loads. Like Jest, this replaces only the globals.
  const load = () => require('../../../bundle/redlock4.cjs');
  if (when === 'after') load();
  for (const name of ['setImmediate', 'setTimeout']) mock.method(globalThis, name, () => ({ unref() {} }));
  const lock = await new (load())([redis]).lock(when, 60_000).tap(() => {});
  const faked = mock.method(process, 'nextTick', () => {});
  // An expired lock fails without the client, which needs `nextTick`.
  const expired = { ...lock, expiration: 0 };
  const error = await new Promise((resolve) => lock.redlock.extend(expired, 1_000, resolve).catch(() => {}));
  faked.mock.restore();
  await lock.unlock();
  mock.restoreAll();
  console.log(error.name);
  redis.disconnect();
}

main(...process.argv.slice(2));
