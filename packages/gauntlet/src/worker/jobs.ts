/** One caller's loop of synchronous jobs. Their grants arrive together, and some outlast the ttl. */
import type { Holdfast, Lease } from 'holdfast';
import { block, type Caller, recordRejection } from './caller.ts';

export async function runJobs(holdfast: Holdfast, caller: Caller): Promise<void> {
  const { settings, record, random } = caller;
  const job = (lease: Lease): void => {
    record('job', { remainingMs: lease.remainingMs(), name: lease.name });
    if (random.next() < settings.blocks) block(caller, caller.nextId());
  };
  const { names, waitMs } = settings;
  while (!caller.ending()) {
    const calledAt = performance.now();
    const failed = (error: Error): void => recordRejection(caller, 'job', error, calledAt);
    await Promise.all(names.map((name) => holdfast.lock(name).use(job, { waitMs }).catch(failed)));
  }
}
