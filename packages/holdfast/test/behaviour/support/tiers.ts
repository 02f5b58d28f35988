/** One suite per client: ioredis 6 and node-redis 6 run in `npm test`, the others in the extended tier. */
import { describe } from 'vitest';
import { KINDS, UNCONNECTED } from './instance.ts';

const FIRST_TIER: readonly string[] = [...KINDS, 'ioredis', 'node-redis'];

export function describeClients<Kind extends string>(
  kinds: readonly Kind[],
  suite: (kind: Kind) => void,
): void {
  for (const kind of kinds)
    describe(`with ${kind}`, { tags: FIRST_TIER.includes(kind) ? [] : ['extended'] }, () => suite(kind));
}

export function describeUnconnected(suite: (client: (typeof UNCONNECTED)[number]) => void): void {
  for (const client of UNCONNECTED) describeClients([client.name], () => suite(client));
}
