/** An operator's limit, and the tokens of a semaphore whose key becomes a kept one, beside the last release. */

import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LAST_RELEASE, releaseOf, whyMissing } from '../../../testkit/src/index.ts';
import type { Holdfast, Semaphore } from '../../src/index.ts';
import { type Instance, open } from '../behaviour/support/instance.ts';
import { freshName } from '../behaviour/support/server.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { PATIENT } from '../suites/timeouts.ts';

const server = sharedServer();

async function admitted(semaphore: Semaphore): Promise<number> {
  const leases = await Promise.all(Array.from({ length: 20 }, () => semaphore.tryAcquire()));
  await Promise.all(leases.map((lease) => lease?.release()));
  return leases.filter(Boolean).length;
}

const missing = whyMissing(LAST_RELEASE.commit);
if (missing !== undefined) test.skip(`NOT RUN: ${missing}`, () => {});
else
  describe(`a semaphore that is shared with ${LAST_RELEASE.version}`, () => sharingWith(LAST_RELEASE.commit));

function sharingWith(commit: string): void {
  let current: Instance;
  let client: Redis;
  let old: Holdfast;

  beforeAll(async () => {
    using release = await releaseOf(commit);
    const library = await import(/* @vite-ignore */ pathToFileURL(release.module).href);
    client = new Redis(server.port, '127.0.0.1');
    old = new library.Holdfast(client, PATIENT).on('warning', () => {});
    current = await open(server.port);
  });
  afterAll(async () => {
    await Promise.all([old?.close(), current?.[Symbol.asyncDispose]()]);
    client?.disconnect();
  });

  test("does not take an old operator's limit for the code's when a new one replaces it", async () => {
    const name = freshName();
    await admitted(old.semaphore(name, { limit: 10 }));
    await old.semaphore(name).setLimit(2);
    await current.holdfast.semaphore(name).setLimit(12);
    expect(await admitted(current.holdfast.semaphore(name, { limit: 10 }))).toBe(12);
  });

  // The old version reserves the tokens of local turns after #token, whatever #last is.
  test.for<[string, (name: string) => Promise<unknown>]>([
    ['setLimit()', (name) => current.holdfast.semaphore(name).setLimit(1)],
    ['a call without a limit', (name) => current.holdfast.semaphore(name).tryAcquire()],
    [
      'the first call after an old setLimit()',
      async (name) => {
        await old.semaphore(name).setLimit(1);
        await current.holdfast.semaphore(name, { limit: 2 }).tryAcquire();
      },
    ],
  ])('shows the old version its last token after %s', async ([, keepKey]) => {
    const name = freshName();
    await using lease = await current.holdfast.semaphore(name, { limit: 2 }).acquire({ permits: 2 });
    await keepKey(name);
    expect(Number(await server.command('ZSCORE', name, '#token'))).toBe(-lease.fencingToken);
  });
}
