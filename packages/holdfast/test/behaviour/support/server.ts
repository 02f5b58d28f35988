/** Helpers that read a server's state. */
import { execFileSync } from 'node:child_process';
import { eventually, type RedisProcess } from '../../../../testkit/src/index.ts';
import type { Lease } from '../../../src/index.ts';
import { isWaitedIn } from '../../suites/listening.ts';

let names = 0;
/** A lock's name that no other test of the file uses. */
export const freshName = (what = 'lock') => `${what}:${++names}`;

export const queueKey = (name: string) => `holdfast:{${name}}:queue:`;

export function queued(server: RedisProcess, name: string, count: number): Promise<unknown> {
  return eventually(() => isWaitedIn(server, queueKey(name), count), {
    what: `${count} in the queue of ${name}`,
    withinMs: 15_000,
    everyMs: 2,
  });
}

export async function holderOf(server: RedisProcess, name: string): Promise<string | undefined> {
  const value = await server.command('GET', name);
  return value === null ? undefined : String(value);
}

export async function isHeldBy(server: RedisProcess, lease: Lease): Promise<boolean> {
  return (await holderOf(server, lease.name)) === lease.holderId;
}

export const isFree = async (server: RedisProcess, name: string) =>
  (await server.command('EXISTS', name)) === 0;

/** The key's PTTL. The event loop stays blocked until the server has replied. */
export function ttlWhileBusy(port: number, name: string): number {
  const ask = `const c = require('net').connect(${port}, '127.0.0.1', () => c.write('PTTL ${name}\\r\\n'));
    c.on('data', (reply) => { process.stdout.write(String(reply).slice(1)); c.destroy(); })`;
  return Number(execFileSync(process.execPath, ['-e', ask]));
}

export async function allKeys(server: RedisProcess): Promise<string[]> {
  const keys: string[] = [];
  let cursor = '0';
  do {
    const [next, page] = (await server.command('SCAN', cursor, 'COUNT', 1000)) as [string, string[]];
    keys.push(...page.map(String));
    cursor = String(next);
  } while (cursor !== '0');
  return keys.sort();
}

/** All keys but the process info keys. */
export async function keysLeft(server: RedisProcess): Promise<string[]> {
  return (await allKeys(server)).filter((key) => !key.startsWith('holdfast:process:'));
}

/** How often each command ran, including inside scripts. */
export async function commandCounts(server: RedisProcess): Promise<Map<string, number>> {
  const stats = String(await server.command('INFO', 'commandstats'));
  const lines = stats.matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm);
  return new Map([...lines].map(([, name = '', calls]) => [name, Number(calls)]));
}

/** How many calls of these commands `work` makes the server see. */
export async function callsDuring(
  server: RedisProcess,
  commands: readonly string[],
  work: () => Promise<unknown>,
): Promise<number> {
  const count = async () => {
    const counts = await commandCounts(server);
    return commands.reduce((sum, name) => sum + (counts.get(name) ?? 0), 0);
  };
  const before = await count();
  await work();
  return (await count()) - before;
}
