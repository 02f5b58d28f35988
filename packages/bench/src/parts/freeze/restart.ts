/** Redis is killed under a steady load of free locks, and then loads its data. */
import { prepareSlowRestart } from '@holdfast/testkit';
import { CLIENT_LABELS, type ClientId } from '../../clients.ts';
import type { Contender } from '../../libraries/contender.ts';
import { holdfast } from '../../libraries/holdfast.ts';
import { redisSemaphore } from '../../libraries/redis-semaphore.ts';
import type { Part, Settings, Table } from '../../part.ts';
import { type Entry, type Outage, recoveryFrom } from './outage.ts';

function entryOf({ id, label, role }: Contender, client: ClientId): Entry {
  return {
    id: `${id}-${client}`,
    label: `${label} (${CLIENT_LABELS[client]})`,
    role,
    library: { contender: id, client },
  };
}

/** ioredis queues its commands until the server is ready, whereas node-redis sends them and gets `LOADING`. */
const RESTART: Outage = {
  id: 'restart',
  what: 'A restart',
  entries: [
    entryOf(holdfast, 'ioredis6'),
    entryOf(holdfast, 'node-redis'),
    entryOf(redisSemaphore, 'ioredis6'),
  ],
  prepare: prepareSlowRestart,
};

export const restart: Part = {
  id: 'restart',
  what: 'recovery after Redis was restarted under load',
  run: async (settings: Settings): Promise<Table[]> => [await recoveryFrom(RESTART, settings)],
};
