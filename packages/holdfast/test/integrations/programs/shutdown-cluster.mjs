// A node:cluster service whose two workers each run a job. The primary replaces workers that exit, and sends
// their pids once both jobs have begun.
import cluster from 'node:cluster';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Holdfast } from 'holdfast';
import { shutDownGracefully } from 'holdfast/shutdown';
import { Redis } from 'ioredis';

const LONG = 600_000;
const { port, prefix, followsGuide } = JSON.parse(process.argv[2]);

if (followsGuide) {
  const guide = readFileSync(new URL('../../../../../docs/guides/shutdown.md', import.meta.url), 'utf8');
  await import(`data:text/javascript,${encodeURIComponent(/^import cluster [^`]*/m.exec(guide)[0])}`);
}

if (cluster.isPrimary) {
  const workers = [cluster.fork(), cluster.fork()];
  cluster.on('exit', () => cluster.fork());
  await Promise.all(workers.map((worker) => once(worker, 'message')));
  process.send(workers.map((worker) => worker.process.pid));
} else {
  const redis = new Redis({ host: '127.0.0.1', port });
  const holdfast = new Holdfast(redis, {
    prefix: `${prefix}/${cluster.worker.id}`,
    ttlMs: LONG,
    waitMs: LONG,
  });
  const stopping = shutDownGracefully(holdfast, { graceMs: LONG, afterDrain: () => redis.disconnect() });
  stopping.addEventListener('abort', () => console.log('stopping'));
  await holdfast.lock('report').use(async () => {
    process.send('began');
    while (!(await redis.exists(`${prefix}-finish`))) await sleep(10);
    console.log('finished');
  });
}
