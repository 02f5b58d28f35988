/** The client adapters on the newest Redis and Valkey. */
import { describe, test } from 'vitest';
import { newestServers } from '../../../testkit/src/index.ts';
import { nightlyUnless } from '../suites/tiers.ts';
import { adapterContract } from './adapter-contract.ts';
import { KINDS } from './kinds.ts';

const ON_EVERY_CHANGE = ['ioredis 6', 'node-redis 6 RESP3', 'iovalkey', 'GLIDE'];

const { servers, missing } = await newestServers();
for (const { what, why } of missing) test.skip(`NOT RUN: ${what}: ${why}`, () => {});

for (const binary of servers)
  for (const kind of KINDS)
    describe(`${kind.name} on ${binary.label}`, nightlyUnless(ON_EVERY_CHANGE.includes(kind.name)), () =>
      adapterContract(kind, { binary }),
    );
