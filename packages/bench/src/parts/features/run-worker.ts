/**
 * The baseline for `holdfast run`, as a program: a script that runs a command under a Mutex. Its arguments are the
 * server's port and the command. It imports only what such a script would.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';

const [port, command = '', ...args] = process.argv.slice(2);
const redis = new Redis(Number(port), '127.0.0.1');
const mutex = new Mutex(redis, 'job');
await mutex.acquire();
try {
  const [code] = await once(spawn(command, args, { stdio: 'inherit' }), 'exit');
  process.exitCode = code ?? 1;
} finally {
  await mutex.release();
  redis.disconnect();
}
