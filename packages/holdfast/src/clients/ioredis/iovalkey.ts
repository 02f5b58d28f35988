/** The adapters for iovalkey. They are those of ioredis, with another name in error messages. */

import type { Client } from '../client.ts';
import { fromIoredis, type IoredisLike } from './ioredis.ts';
import { fromIoredisCluster, type IoredisClusterLike } from './ioredis-cluster.ts';

/**
 * Adapts a client of iovalkey, which is a fork of ioredis with the same interface.
 * @example
 * import { fromIovalkey } from 'holdfast';
 * import { Valkey } from 'iovalkey';
 *
 * const holdfast = new Holdfast(fromIovalkey(new Valkey()), { prefix: 'lock' });
 */
export const fromIovalkey = (client: IoredisLike): Client => fromIoredis(client, 'iovalkey');

export const fromIovalkeyCluster = (client: IoredisClusterLike): Client =>
  fromIoredisCluster(client, 'iovalkey');
