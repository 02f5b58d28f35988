import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Tallies, tallyCheck } from '../../src/store/tally.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Nodes } from './support/nodes.ts';

const SCRIPT = `${tallyCheck('KEYS[1]', 'redis.call')} return 'ran'`;
const request = fc.record({ serial: fc.nat(5), client: fc.integer({ min: 1, max: 3 }) });

it('a server runs each tally for one client, however its requests are repeated and overtaken', async () => {
  await using nodes = await Nodes.start(3);
  const property = fc.asyncProperty(fc.array(request, { minLength: 10, maxLength: 25 }), async (requests) => {
    const tallies = new Tallies(performance);
    const begun = Array.from({ length: 6 }, () => tallies.begin());
    const clientOf = new Map<number, number>();
    for (const [i, { serial, client }] of requests.entries()) {
      const { id, ticket } = begun[serial] as (typeof begun)[number];
      const ran = (await nodes.server(0).command('EVAL', SCRIPT, '1', id, ticket(client))) === 'ran';
      if (ran) expect(clientOf.getOrInsert(serial, client)).toBe(client);
      const earlier = requests.slice(0, i);
      const isLatest = earlier.every((one) => one.serial < serial);
      if (isLatest || earlier.every((one) => one.client === client)) expect(ran).toBe(true);
    }
  });
  await fc.assert(property, { seed });
});
