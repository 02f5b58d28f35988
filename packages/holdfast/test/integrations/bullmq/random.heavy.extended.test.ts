// @module-tag nightly
/**
 * Random faults among three worker processes of `holdfast/bullmq`. Each round adds backlogs, perhaps with a
 * long queue behind them, causes faults, and waits for the backlogs' end. The rules are judged by what the
 * handlers report and what BullMQ lists:
 *
 * - No tenant and no total runs more jobs than its limit.
 * - Every job that was not removed completes, with its only attempt.
 * - After the faults, no tenant waits long beside a free permit and a free slot. For a job that has been
 *   parked, a long queue is no excuse, since its short jobs free a slot all the time.
 * - No key of the lines is left.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { seededRandom } from '../../../../testkit/src/index.ts';
import { seed } from '../../behaviour/support/seed.ts';
import { type App, startApp } from './app.ts';
import { Fleet, type Member, now, QUICK } from './fleet.ts';

const WORKERS = 3;
const FAULTS = ['kill', 'freeze', 'cut', 'stall', 'deploy', 'remove', 'pause'] as const;
/** A dead worker's permits expire, its jobs stall, and their deadlines pass, at worst one after another. */
const MAX_IDLE_MS = 15_000;
const SAMPLE_MS = 200;

interface Tenant {
  readonly name: string;
  readonly limit: number;
  readonly total?: number;
}

class Scenario {
  readonly log: string[] = [];
  readonly tenants: Tenant[];
  readonly total: number;
  /** The jobs of the tenants that have neither completed nor been removed. */
  private readonly pending = new Map<string, Tenant>();
  private readonly members: Member[] = [];
  private readonly freezes: { member: Member; from: number; to: number }[] = [];
  private readonly concurrency: number;
  private readonly random: () => number;
  private readonly app: App;
  private readonly fleet: Fleet;

  constructor(app: App, fleet: Fleet, random: () => number) {
    this.app = app;
    this.fleet = fleet;
    this.random = random;
    this.total = this.pick([3, 6]);
    this.concurrency = this.pick([2, 4, 8]);
    this.tenants = Array.from({ length: this.pick([3, 8]) }, (_, i) => ({
      name: `tenant${i}`,
      limit: this.pick([1, 2, 5]),
      ...(random() < 0.6 && { total: this.total }),
    }));
  }

  async run(): Promise<void> {
    for (let i = 0; i < WORKERS; i++) await this.replace(i);
    // Every kind of fault comes once, and a random one follows it.
    const order = FAULTS.map((fault) => ({ fault, rank: this.random() })).sort((a, b) => a.rank - b.rank);
    for (const { fault } of order) {
      const [priority, isLong] = [this.pick([0, 0, 5]), this.random() < 0.5];
      this.log.push(`priority ${priority}, ${isLong ? 'long' : 'short'} queue`);
      await this.addJobs(priority, isLong);
      for (const one of [fault, this.pick(FAULTS)]) {
        await sleep(this.random() * 700);
        await this.cause(one);
      }
      await this.watchBacklogs();
    }
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.random() * choices.length)] as T;
  }

  private async replace(index: number): Promise<void> {
    const member = await this.fleet.start({ ...QUICK, concurrency: this.concurrency, graceMs: 300 });
    member.link.delay({ upMs: this.pick([0, 0, 10]) });
    this.members[index] = member;
  }

  private async addJobs(priority: number, isLong: boolean): Promise<void> {
    await this.app.queue.pause();
    for (const tenant of this.tenants) {
      const data = { ...tenant, ms: this.pick([10, 100, 400]) };
      for (const { id } of await this.app.add(this.pick([2, 10, 30]), data, { priority }))
        this.pending.set(id as string, tenant);
    }
    if (isLong) await this.app.add(3_000, { name: 'crowd', limit: 1_000, ms: 500 }, { priority });
    await this.app.queue.resume();
  }

  private async cause(fault: (typeof FAULTS)[number]): Promise<void> {
    const [index, ms] = [Math.floor(this.random() * WORKERS), this.pick([300, 2_000, 7_000])];
    const member = this.members[index] as Member;
    const { link, process } = member;
    this.log.push(`${fault} (worker ${index}, ${ms} ms)`);
    switch (fault) {
      case 'kill':
        await process.kill9();
        return await this.replace(index);
      case 'deploy':
        await this.fleet.terminate(member);
        return await this.replace(index);
      case 'freeze':
        return await this.freeze(member, ms);
      case 'cut':
        await link.shutdown();
        await sleep(ms);
        return await link.refuse(false);
      case 'stall':
        link.silence('both');
        await sleep(ms);
        return link.heal();
      case 'pause':
        await this.app.queue.pause();
        await sleep(ms);
        return await this.app.queue.resume();
      case 'remove':
        return await this.removeJobs(seededRandom(this.random() * 2 ** 31), this.pick([0.3, 1]));
    }
  }

  private async freeze(member: Member, ms: number): Promise<void> {
    const from = now();
    member.process.stop();
    await sleep(ms);
    member.process.cont();
    this.freezes.push({ member, from, to: now() + 100 });
  }

  /** No lock can stop the work of a frozen process, so its runs count only until the freeze. */
  endFrozenRuns(): void {
    for (const { member, from, to } of this.freezes)
      for (const run of this.fleet.runs)
        if (run.member === member && run.start < to && run.end > from) run.end = from;
  }

  private async removeJobs(random: () => number, share: number): Promise<void> {
    for (const id of await this.list('delayed'))
      if (random() < share && (await this.app.queue.remove(id))) this.pending.delete(id);
  }

  private async list(state: 'delayed' | 'completed' | 'failed'): Promise<string[]> {
    return (await this.app.server.command('ZRANGE', this.app.queue.toKey(state), 0, -1)) as string[];
  }

  private async watchBacklogs(): Promise<void> {
    const { app, fleet, pending } = this;
    const idleSince = new Map<Tenant, number>();
    let sampledAt = now();
    while (pending.size > 0) {
      await sleep(SAMPLE_MS);
      expect(await this.list('failed'), this.log.join('; ')).toEqual([]);
      for (const id of await this.list('completed')) pending.delete(id);
      const placed = (await app.server.command('HKEYS', 'bull:work:holdfast:places')) as string[];
      const parked = new Set([...placed, ...(await this.list('delayed'))].map((id) => pending.get(id)));
      const recent = fleet.runs.filter(({ end }) => end > sampledAt);
      sampledAt = now();
      const hasFreeSlot = recent.length < WORKERS * this.concurrency;
      const isTotalFree = recent.filter(({ total }) => total).length < this.total;
      const waiting = new Set(pending.values());
      for (const tenant of this.tenants) {
        const canRun = (hasFreeSlot || parked.has(tenant)) && (isTotalFree || !tenant.total);
        const isIdle = waiting.has(tenant) && canRun && !recent.some(({ name }) => name === tenant.name);
        if (!isIdle) idleSince.delete(tenant);
        const idleMs = sampledAt - idleSince.getOrInsert(tenant, sampledAt);
        expect(idleMs, `${tenant.name} stands still after ${this.log.join('; ')}`).toBeLessThan(MAX_IDLE_MS);
      }
      // A job that has returned to the end of the queue, as after a deployment, has to wait for the crowd.
      if (!this.tenants.some((tenant) => parked.has(tenant))) await this.removeCrowd();
    }
    await this.removeCrowd();
  }

  private async removeCrowd(): Promise<void> {
    const queued = await this.app.queue.getRanges(['waiting', 'prioritized'], 0, -1);
    await Promise.all(queued.filter((id) => !this.pending.has(id)).map((id) => this.app.queue.remove(id)));
  }
}

test(`backlogs keep moving within their limits through random faults (seed ${seed})`, {
  timeout: 900_000,
}, async () => {
  await using app = await startApp();
  await using fleet = new Fleet(app);
  const scenario = new Scenario(app, fleet, seededRandom(seed));
  await scenario.run();
  await app.noKeysLeft();
  scenario.endFrozenRuns();
  const story = scenario.log.join('; ');
  for (const { name, limit } of scenario.tenants)
    expect(
      fleet.peak((run) => run.name === name),
      `${name} after ${story}`,
    ).toBeLessThanOrEqual(limit);
  expect(
    fleet.peak((run) => run.total !== undefined),
    story,
  ).toBeLessThanOrEqual(scenario.total);
});
