/** The hardware and versions of a run, without host names or paths. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism, cpus, loadavg, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findServer } from '@holdfast/testkit';
import { contenders } from './libraries/index.ts';
import { sum } from './stats.ts';

export interface Machine {
  readonly cores: number;
  readonly cpu: string;
  readonly memoryGb: number;
  readonly os: string;
  readonly node: string;
  readonly server: string;
  /** By package. */
  readonly versions: Readonly<Record<string, string>>;
}

const require = createRequire(import.meta.url);

export async function machine(): Promise<Machine> {
  const others = contenders.flatMap((one) => (one.package ? [one.package] : []));
  const names = [...new Set(['ioredis', 'ioredis5', 'redis', ...others])];
  return {
    cores: availableParallelism(),
    cpu: cpus()[0]?.model.trim() || 'unknown',
    memoryGb: Math.round(totalmem() / 2 ** 30),
    os: osName(),
    node: process.version,
    server: (await findServer())?.label ?? 'unknown',
    versions: Object.fromEntries(names.map((name) => [name, versionOf(name)])),
  };
}

/** The one-minute load average. */
export const loadNow = (): number => Number((loadavg()[0] ?? 0).toFixed(2));

/** The share of all cores that is in use right now. The load average would still include a previous run. */
export async function busyShare(): Promise<number> {
  const read = (cores = cpus()) => ({
    idle: sum(cores.map(({ times }) => times.idle)),
    total: sum(cores.flatMap(({ times }) => Object.values(times))),
  });
  const before = read();
  await sleep(500);
  const after = read();
  return Number((1 - (after.idle - before.idle) / (after.total - before.total)).toFixed(2));
}

function osName(): string {
  try {
    return /^PRETTY_NAME="?([^"\n]*)/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? process.platform;
  } catch {
    return process.platform;
  }
}

/** Not every package exports its package.json, so this searches upwards from the entry point. */
function versionOf(name: string): string {
  let entry: string;
  try {
    entry = require.resolve(name);
  } catch {
    return 'not installed';
  }
  for (let folder = dirname(entry); folder !== dirname(folder); folder = dirname(folder)) {
    const found = versionIn(join(folder, 'package.json'));
    if (found !== undefined) return found;
  }
  return 'unknown';
}

/** A subdirectory may have a package.json with only a `type`. */
function versionIn(file: string): string | undefined {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as { version?: string }).version?.replace(/^v/, '');
  } catch {
    return undefined;
  }
}
