/** How costs scale with the number of waiters, and of a semaphore's leases. */
import type { Part, Settings, Table } from '../part.ts';
import { leasesTable } from './growth/leases.ts';
import { waitersTables } from './growth/waiters.ts';

export const growth: Part = {
  id: 'growth',
  what: '10 to 10,000 waiters, and to 100,000 leases on a semaphore',
  async run(settings: Settings): Promise<Table[]> {
    return [...(await waitersTables(settings)), await leasesTable(settings)];
  },
};
