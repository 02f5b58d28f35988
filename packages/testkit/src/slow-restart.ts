/** A crash after which a server loads its data for a given time, and meanwhile replies with `LOADING`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisProcess } from './redis-process.ts';
import { eventually } from './wait.ts';

/**
 * A loading server serves its clients after every 2 MB, which take it about this long. Here it does so after
 * every key, and sleeps instead of working.
 */
const KEY_MS = 10;
const KEY_BYTES = 1_024;

const SETTINGS = {
  rdbcompression: 'no',
  'key-load-delay': KEY_MS * 1_000,
  'loading-process-events-interval-bytes': KEY_BYTES,
};

/**
 * Saves a snapshot that takes `loadMs` to load, and no longer than necessary, since ioredis waits for as long
 * as the server estimates. The server must not have an append-only file.
 * @returns a function, for one call, that kills the server and resolves when it has loaded that snapshot
 */
export async function prepareSlowRestart(server: RedisProcess, loadMs: number): Promise<() => Promise<void>> {
  for (const setting of Object.entries(SETTINGS)) await server.command('CONFIG', 'SET', ...setting);
  await server.command('CONFIG', 'REWRITE');
  const value = 'x'.repeat(KEY_BYTES);
  const keys = Array.from({ length: Math.ceil(loadMs / KEY_MS) }, (_, i) => `fill:${i}`);
  await server.command('MSET', ...keys.flatMap((key) => [key, value]));
  await server.command('SAVE');
  return () => restart(server, loadMs);
}

async function restart(server: RedisProcess, loadMs: number): Promise<void> {
  await server.kill9();
  await server.start({ until: 'answer' });
  await sleep(loadMs);
  // Otherwise busy clients or a busy machine would prolong the outage.
  await server.command('CONFIG', 'SET', 'key-load-delay', 0);
  await eventually(() => server.command('PING'), { withinMs: 30_000, what: 'the data is loaded' });
}
