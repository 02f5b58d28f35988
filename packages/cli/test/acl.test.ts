/** The ACL rules of the manual and of `doctor`, which both come from `doctor/acl.ts`. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startServer } from '../../testkit/src/index.ts';
import { aclLine, auditAclLine, CLUSTER, manualAclLine, QUORUM, SHARDED_PUB_SUB } from '../src/doctor/acl.ts';

const PAGE = fileURLToPath(new URL('../../../docs/operations/permissions.md', import.meta.url));
const page = readFileSync(PAGE, 'utf8');
const RULES = /^ACL SETUSER .*/gm;
const SCOPE = { prefix: 'lock:', quorum: false, cluster: false, database: false };

test('the manual has the current rules (vitest --update rewrites them)', async () => {
  const rules = [false, true].map((isRedis60) => manualAclLine({ isRedis60 }));
  await expect(page.replace(RULES, () => rules.shift() ?? '')).toMatchFileSnapshot(PAGE);
  expect(rules).toEqual([]);
  for (const addition of [CLUSTER, QUORUM, SHARDED_PUB_SUB]) expect(page).toContain(`\`${addition}\``);
});

test('every rule works in another database than the one that it was printed for', async () => {
  await using server = await startServer();
  const connect = (login = ''): Redis => {
    const redis = new Redis(`redis://${login}127.0.0.1:${server.port}/2`, { enableReadyCheck: false });
    onTestFinished(() => redis.disconnect());
    return redis.on('error', () => {});
  };
  const userOf = async (rule: string): Promise<Redis> => {
    const words = rule.split(' ');
    await server.command(...words, '>secret');
    return connect(`${words[2]}:secret@`);
  };
  await using holder = new Holdfast(connect(), { prefix: 'lock' });
  await holder.lock('a').acquire();
  const ofDoctor = aclLine(undefined, SCOPE, { isRedis60: false, hasShardedPubSub: true });
  for (const rule of [...(page.match(RULES) ?? []), ofDoctor]) {
    await using other = new Holdfast(await userOf(rule), { prefix: 'lock' });
    expect(await other.lock('a').tryAcquire(), rule).toBeUndefined();
  }
  const auditor = await userOf(auditAclLine(SCOPE, server.binary.version, false));
  expect(await auditor.exists('lock:a')).toBe(1);
});
