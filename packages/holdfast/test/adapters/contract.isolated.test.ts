import { describe, expect, test } from 'vitest';
import { closedPort } from '../../../testkit/src/index.ts';
import type { Client } from '../../src/clients/client.ts';
import { glide } from '../suites/glide.ts';
import { tierOf } from '../suites/tiers.ts';
import { adapterContract } from './adapter-contract.ts';
import { KINDS } from './kinds.ts';

for (const kind of KINDS) describe(kind.name, tierOf(kind.name), () => adapterContract(kind));

test('instances on one client share one listener, and remove it', async () => {
  const kind = KINDS[0];
  const { fromIoredis } = await import('../../src/clients/index.ts');
  if (!kind) throw new Error('no kind');
  const { raw, client, end } = await kind.open({ port: await closedPort() });
  const emitter = raw as Parameters<typeof fromIoredis>[0] & NodeJS.EventEmitter;
  const more: Client[] = Array.from({ length: 20 }, () => fromIoredis(emitter));
  expect(emitter.listenerCount('close')).toBe(1);
  for (const one of [client, ...more, ...more]) one.detach();
  expect(emitter.listenerCount('close')).toBe(0);
  end();
});

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
