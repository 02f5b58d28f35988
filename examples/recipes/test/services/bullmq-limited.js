// The queue has a server of its own, so that a test can break the one with the permits alone.
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { withRateLimit } from '../../src/job-rate.js';
import { limited } from '../../src/on-demand/bullmq-limited.js';
import { limiterOf } from '../../src/tenant-limits.js';

export default async ({ holdfast, work, record }) => {
  const connection = new Redis(process.env.QUEUE_URL, { maxRetriesPerRequest: null });
  const queue = new Queue('exports', { connection });
  const processor = limited(
    async ({ data }) => {
      const limit = limiterOf(holdfast, { id: data.tenant, limit: 2, planChangedAt: new Date(1) });
      return data.plan.hasRateLimit ? withRateLimit(holdfast, limit) : limit;
    },
    (job, signal) => {
      record('job', { id: job.id });
      // The plan applies to the first run, so a job that was killed ends at once in its second.
      return work(job.data.tenant, job.stalledCounter > 0 ? {} : job.data.plan, signal);
    },
  );
  holdfast.on('acquired', ({ name }) => record('acquired', { name }));
  const stalls = JSON.parse(process.env.STALLS);
  const worker = new Worker('exports', processor, { connection, concurrency: 4, ...stalls });
  await worker.waitUntilReady();
  return {
    async finishRequests() {
      await worker.close();
      await queue.close();
      connection.disconnect();
    },
    async add(tenant, count, plan = {}) {
      record('added');
      await queue.addBulk(Array.from({ length: count }, () => ({ name: 'export', data: { tenant, plan } })));
    },
    counts: () => queue.getJobCounts('completed', 'failed', 'delayed'),
  };
};
