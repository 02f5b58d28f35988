/**
 * `transact` against MULTI: random transactions, valid and invalid, go through both on a real server. The
 * outcomes, the replies of the reads, the data, the expiries and the published messages have to be the same,
 * except as listed in `differences.ts`. In some, another client deletes or writes keys after the reads.
 *
 * To replay a failure, set HOLDFAST_DIFFERENTIAL_SEED and select its test with `-t`. For a soak,
 * HOLDFAST_DIFFERENTIAL_TIMES multiplies the number of transactions.
 */
import { test } from 'vitest';
import { sharedServer } from '../suites/shared-server.ts';
import { IOREDIS, NODE_REDIS, PREFIXED, STRING_NUMBERS } from './clients.ts';
import { USERS } from './permissions.ts';
import { expectNoDifference } from './run.ts';

const server = sharedServer();

for (const client of [PREFIXED, STRING_NUMBERS, NODE_REDIS])
  test(`transact matches MULTI through ${client.name}`, () =>
    expectNoDifference({ server, client, count: 120 }));

for (const [user, permissions] of Object.entries(USERS))
  test(`transact matches MULTI for ${user}`, () =>
    expectNoDifference({ server, client: IOREDIS, permissions, count: 120 }));
