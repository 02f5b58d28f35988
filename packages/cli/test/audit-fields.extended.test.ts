/** `holdfast audit` on the newest servers, where the fields of a hash can expire. */
import { randomUUID } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { sharedServer } from '../../holdfast/test/suites/shared-server.ts';
import { newestServers } from '../../testkit/src/index.ts';
import type { Finding } from '../src/audit/finding.ts';
import { run } from './support/cli.ts';

const { servers, missing } = await newestServers();
for (const { what, why } of missing) test.skip(`NOT RUN: ${what}: ${why}`, () => {});

const MINUTE = 60_000;
const WEEK = 7 * 24 * 60 * MINUTE;
const many = (ms: number | null) => Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`job${i}`, ms]));

describe.each(servers)('$label', (binary) => {
  const server = sharedServer({ binary });
  beforeEach(() => server.command('FLUSHALL'));

  async function write(key: string, fields: Record<string, number | null>): Promise<void> {
    for (const [field, ms] of Object.entries(fields)) {
      await server.command('HSET', key, field, 'worker-7');
      if (ms !== null) await server.command('HPEXPIRE', key, ms, 'FIELDS', 1, field);
    }
  }

  async function problems(url = server.url): Promise<string[]> {
    const { stdout } = await run(url, ['audit', '--all', '--json']);
    return JSON.parse(stdout).findings.map(({ problem }: Finding) => problem);
  }

  async function urlOfUser(rule: string): Promise<string> {
    await server.command(...(rule.split(' ') as [string]));
    return `redis://auditor:PASSWORD@127.0.0.1:${server.port}`;
  }

  test.for<[string, string, Record<string, number | null>, string[]]>([
    ['all fields expire', 'lock:import', { owner: MINUTE, since: MINUTE }, []],
    ['the owner expires', 'lock:import', { owner: MINUTE, purpose: null }, []],
    ['only another field expires', 'lock:import', { owner: null, progress: MINUTE }, ['no expiry']],
    ['no field expires', 'lock:import', { owner: null }, ['no expiry']],
    ['the owner expires late', 'lock:import', { owner: WEEK }, ['long expiry']],
    ['many fields expire', 'lock:jobs', many(MINUTE), []],
    ['many fields stay', 'lock:jobs', many(null), ['no expiry']],
    ['the name is ordinary', 'import', { [`${randomUUID()}:1`]: MINUTE }, []],
  ])('%s', async ([, key, fields, expected]) => {
    await write(key, fields);
    expect(await problems()).toEqual(expected);
  });

  test("doctor's rule lets a user read the fields' expiry, and a rule without that still audits", async () => {
    await write('lock:import', { owner: MINUTE });
    await write('lock:jobs', many(MINUTE));
    const rule =
      /ACL SETUSER auditor[^"]*/.exec((await run(server.url, ['doctor', '--json'])).stdout)?.[0] ?? '';
    expect(await problems(await urlOfUser(rule))).toEqual([]);
    expect(await problems(await urlOfUser(`${rule} -hpttl -hrandfield`))).toHaveLength(2);
  });
});
