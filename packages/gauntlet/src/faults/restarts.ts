/** Faults that kill the server and restart it with its data, without it, or from an older copy. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisProcess } from '@holdfast/testkit';
import type { Fault } from './fault.ts';

/** How long clients may take to reconnect, given their backoff. */
const RECONNECT_MS = 1_000;

async function restart(
  server: RedisProcess,
  downtimeMs: number,
  before: () => void = () => {},
): Promise<void> {
  await server.kill9();
  before();
  await sleep(downtimeMs);
  await server.start();
}

/** For a server with an append-only file that is fsynced at each write. */
export const restartWithData: Fault = {
  what: 'server killed and restarted with its AOF',
  graceMs: () => RECONNECT_MS,
  exclusive: true,
  async inject({ servers }, random) {
    await restart(random.pick(servers), random.between(0, 100));
    return {};
  },
};

export const restartWithoutData: Fault = {
  what: 'server killed and restarted without its data',
  graceMs: () => RECONNECT_MS,
  exclusive: true,
  losesData: true,
  async inject({ servers }, random) {
    await restart(random.pick(servers), random.between(0, 100));
    return {};
  },
};

/** The other nodes of the quorum have to serve as usual. */
export const nodeDown: Fault = {
  what: 'one node down for 3 s',
  graceMs: () => RECONNECT_MS,
  exclusive: true,
  isTolerated: true,
  quietMs: RECONNECT_MS,
  async inject({ servers }, random) {
    await restart(random.pick(servers), 3_000);
    return {};
  },
};

/** Like a power failure: the latest writes are lost. */
export const restoreOlder: Fault = {
  what: 'server killed and an older AOF restored',
  graceMs: () => RECONNECT_MS,
  exclusive: true,
  losesData: true,
  async inject({ servers }, random) {
    const server = random.pick(servers);
    const [data, copy] = ['appendonlydir', 'older'].map((folder) => join(server.dir, folder));
    if (data === undefined || copy === undefined || !existsSync(data)) return undefined;
    cpSync(data, copy, { recursive: true });
    await sleep(random.between(50, 400));
    await restart(server, 0, () => {
      rmSync(data, { recursive: true });
      cpSync(copy, data, { recursive: true });
      rmSync(copy, { recursive: true });
    });
    return {};
  },
};
