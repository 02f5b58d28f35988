/** A call is one job that need not wait. Its time includes BullMQ's own work, but not that of adding it. */
import { on } from 'node:events';
import type { Processor, Queue } from 'bullmq';
import type { Case, Setup, Workload } from '../case.ts';
import { LIMIT, newName, noWork, times, under, withHoldfast, withRedisSemaphore } from '../sides.ts';

const JOBS = 250;

async function jobs({ port }: Setup, processorOf: (queue: Queue) => Processor): Promise<Workload> {
  const { Queue, Worker } = await import('bullmq');
  const options = { connection: { host: '127.0.0.1', port }, removeOnComplete: { count: 0 } };
  const queue = new Queue(`jobs${process.pid}`, options);
  const worker = new Worker(queue.name, processorOf(queue), options);
  return {
    async before() {
      await queue.pause();
      await queue.addBulk(times(JOBS, () => ({ name: 'job', data: { tenant: newName() } })));
    },
    async run() {
      const completions = on(worker, 'completed');
      await queue.resume();
      for (let i = 0; i < JOBS; i++) await completions.next();
      await completions.return?.();
      return { calls: JOBS };
    },
  };
}

export const BULLMQ: Case = {
  name: 'BullMQ, a job that need not wait',
  peer: 'the job with a Semaphore',
  keepsData: true,
  ours: withHoldfast(async (holdfast, setup) => {
    const { locked } = await import('holdfast/bullmq');
    return jobs(setup, (queue) =>
      locked(queue, (job) => holdfast.semaphore(job.data.tenant, { limit: LIMIT }), noWork),
    );
  }),
  theirs: withRedisSemaphore(({ Semaphore }, redis, setup) =>
    jobs(setup, () => (job) => under(new Semaphore(redis, job.data.tenant, LIMIT), noWork)),
  ),
};
