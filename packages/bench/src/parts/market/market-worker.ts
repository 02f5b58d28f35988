/** One seller or buyer, in its own process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, ioredisOf } from '../../clients.ts';
import { cpuUs, nowMs } from '../../clock.ts';
import { openUse } from '../../libraries/open.ts';
import { assignment, serve } from '../../serve.ts';
import { buy, itemOf, list, lockOf, pick } from './deals.ts';
import type { Assignment, Job, Report } from './market.ts';

const { ports, contender, role, id } = assignment<Assignment>();
const open = async (port: number) => ({
  redis: ioredisOf(await connect('ioredis5', port)),
  use: await openUse(port, { contender }),
});
const connections = { loopback: await open(ports.loopback), lan: await open(ports.lan) };
let listed = 0;

/** Resolves with whether it made a deal. */
async function attempt({ redis, use }: typeof connections.lan): Promise<boolean> {
  if (role === 'seller') {
    const item = `${id}-${++listed}`;
    await use(lockOf(item), () => list(redis, id, item, 1 + (listed % 100)));
    return true;
  }
  const member = await pick(redis);
  if (member !== undefined) return await use(lockOf(itemOf(member)), () => buy(redis, id, member));
  await sleep(1);
  return false;
}

serve(async ({ network, runMs }: Job): Promise<Report> => {
  const tookMs: number[] = [];
  const cpuBefore = cpuUs();
  let startedAt = nowMs();
  for (const until = startedAt + runMs; nowMs() < until; ) {
    if (!(await attempt(connections[network]))) continue;
    const now = nowMs();
    tookMs.push(now - startedAt);
    startedAt = now;
  }
  return { tookMs, cpuUs: cpuUs() - cpuBefore };
});
