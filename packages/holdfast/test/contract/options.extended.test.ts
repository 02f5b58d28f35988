// @module-tag nightly
/** The contract with common client options. */
import { serverBackend, sharedServer } from '../suites/backends.ts';
import type { ClientName } from '../suites/clients.ts';
import { contract } from '../suites/contract.ts';

const VARIANTS: readonly (readonly [ClientName, string, object])[] = [
  [
    'ioredis 6',
    'keyPrefix, database 3, lazy, no offline queue',
    { keyPrefix: 'app:', db: 3, lazyConnect: true, enableOfflineQueue: false },
  ],
  ['ioredis 6', 'automatic pipelines', { enableAutoPipelining: true, stringNumbers: true }],
  ['ioredis 5', 'keyPrefix with a tag', { keyPrefix: '{app}:', db: 2 }],
  ['iovalkey', 'keyPrefix', { keyPrefix: 'app:' }],
  ['node-redis 5', 'RESP 3, database 3', { RESP: 3, database: 3 }],
  [
    'node-redis 6',
    'RESP 2, database 3, no offline queue',
    { RESP: 2, database: 3, disableOfflineQueue: true },
  ],
  ['node-redis 6', 'keyPrefix', { keyPrefix: 'app:' }],
];

const server = sharedServer();
// Only key prefixes can affect a read-write lock, and running its contract for every variant takes minutes.
for (const [name, what, options] of VARIANTS)
  contract(`${name}: ${what}`, () => serverBackend(name, server(), options), undefined, {
    readsAndWrites: 'keyPrefix' in options,
  });

const password = 'secret word';
const guarded = sharedServer({ tls: true, password });
for (const name of ['ioredis 6', 'node-redis 6'] as const) {
  const start = () => serverBackend(name, guarded(), {}, password);
  contract(`${name}: TLS and a password`, start, undefined, { readsAndWrites: false });
}
