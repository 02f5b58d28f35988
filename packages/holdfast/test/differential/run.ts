/** A series of transactions with one client on one server. */
import { expect } from 'vitest';
import { keySlot, type RedisProcess } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import type { Variant } from './clients.ts';
import { compare, describeComparison } from './compare.ts';
import { READ_ONLY_KEY } from './differences.ts';
import { generate, TAG } from './generate.ts';
import { type Login, Reference } from './reference.ts';

export interface Series {
  /** In a Cluster, the node that has the locks. */
  readonly server: RedisProcess;
  readonly client: Variant;
  readonly count: number;
  /** The ACL rules for the commands of a restricted user. */
  readonly permissions?: string;
  /** In a Cluster, keys of other slots. */
  readonly foreignKeys?: readonly string[];
}

const { HOLDFAST_DIFFERENTIAL_SEED: SEED, HOLDFAST_DIFFERENTIAL_TIMES: TIMES = '1' } = process.env;
const LOGIN: Login = { username: 'app', password: 'secret' };
/** So that no stall of the machine ends a lease or a request. */
const PATIENT = { ttlMs: 600_000, commandTimeoutMs: 60_000 };

/** Returns the keys that the user may not write. */
async function restrict(server: RedisProcess, permissions: string, keyPrefix: string): Promise<string[]> {
  const [major = 0, minor = 0] = server.binary.version.split('.').map(Number);
  const keys = ['lock:*', `${TAG}:*[12]`, `${TAG}:missing`].map((pattern) => `~${keyPrefix}${pattern}`);
  const channels = ['resetchannels', `&${keyPrefix}lock:holdfast:*`, '&news', `&${TAG}:*`];
  // The documented rule names commands that older servers lack.
  const commands = permissions.split(' ').filter((rule) => major >= 7 || rule !== '+zmscore' || minor >= 2);
  const rules = [...keys, ...commands, ...(major >= 7 || minor >= 2 ? channels : [])];
  if (major >= 7) rules.push(`%R~${keyPrefix}${READ_ONLY_KEY}`);
  await server.command('ACL', 'SETUSER', LOGIN.username, 'reset', 'on', `>${LOGIN.password}`, ...rules);
  return [`${TAG}:secret`, ...(major >= 7 ? [READ_ONLY_KEY] : [])];
}

/** Fails with the count and the shortest example of each kind of difference. */
export async function expectNoDifference(series: Series): Promise<void> {
  const { server, client, permissions, foreignKeys } = series;
  const { keyPrefix = '' } = client;
  const login = permissions === undefined ? undefined : LOGIN;
  const oddKeys = permissions ? await restrict(server, permissions, keyPrefix) : (foreignKeys ?? []);
  using reference = await Reference.open(server, keyPrefix, login);
  const majorVersion = Number.parseInt(server.binary.version, 10);
  const isMinimalUser = permissions?.startsWith('-@all') ?? false;
  const setting = { reference, majorVersion, isCluster: foreignKeys !== undefined, isMinimalUser };

  // Each test has its own seeds, which makes the matrix cover more transactions.
  const first = SEED ? Number(SEED) : keySlot(expect.getState().currentTestName ?? '') * 100_000;
  const count = SEED ? 1 : series.count * Number(TIMES);
  const outcomes = new Set<string>();
  const found = new Map<string, string[]>();
  const made = await client.open(server.port, login);
  const holdfast = new Holdfast(made.client as never, { prefix: 'lock', ...PATIENT });
  try {
    for (let seed = first; seed < first + count; seed++) {
      const tx = generate(seed, oddKeys);
      const comparison = await compare(holdfast, tx, setting);
      const { difference, expected } = comparison;
      outcomes.add(expected.outcome);
      if (difference)
        found.set(difference, [...(found.get(difference) ?? []), describeComparison(tx, comparison)]);
    }
  } finally {
    await holdfast.close();
    await made.end();
  }

  const report = [...found].map(([kind, examples]) => {
    const [shortest] = examples.sort((a, b) => a.length - b.length);
    return `${examples.length} of ${count}: ${kind}\n    ${shortest}`;
  });
  if (report.length > 0) expect.fail(`transact differs from MULTI\n${report.join('\n')}`);
  if (!SEED) expect([...outcomes].sort()).toEqual(['applied', 'partial', 'refused']);
}
