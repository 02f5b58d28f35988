/** Redis freezes under a steady load of free locks. */
import { setTimeout as sleep } from 'node:timers/promises';
import { originalId } from '../../libraries/contender.ts';
import { headliners } from '../../libraries/index.ts';
import type { Part, Settings, Table } from '../../part.ts';
import { type Outage, recoveryFrom, sizeOf } from './outage.ts';

const FREEZE: Outage = {
  id: 'freeze',
  what: 'A freeze',
  entries: headliners.map((one) => ({ ...one, library: { contender: originalId(one.id) } })),
  prepare: async (server, forMs) => async () => {
    server.stop();
    await sleep(forMs);
    server.cont();
  },
};

export const freeze: Part = {
  id: 'freeze',
  what: 'recovery after Redis was frozen under load',
  async run(settings: Settings): Promise<Table[]> {
    const { outageAt, resumeAt } = sizeOf(settings);
    return [{ ...(await recoveryFrom(FREEZE, settings)), frozen: { from: outageAt, to: resumeAt } }];
  },
};
