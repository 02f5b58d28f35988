/** What a process records about the jobs that it parks, and for which names the tools then name a queue. */
import { expect, test } from 'vitest';
import { ParkedJobs, parkingRecordOf } from '../../src/admin/parked-jobs.ts';
import { internalsOf } from '../../src/holdfast-locks.ts';
import { ParkingRecorder } from '../../src/integrations/bullmq/parking-recorder.ts';
import { inVirtualTime, type OpenDistant, sleep } from './distant.ts';

const HOUR = 3_600_000;

function workerOf(open: OpenDistant) {
  const { holdfast, sent, refuse } = open({ roundTripMs: 2 });
  const { session } = internalsOf(holdfast).context;
  return {
    holdfast,
    refuse,
    recorder: ParkingRecorder.of(session),
    writes: () => sent.filter(({ name, keys }) => name === 'SET' && keys[0]?.endsWith(':parked')),
    async read() {
      await sleep(100);
      const text = await session.store.processInfo(`${session.clientId}:parked`, session.limits());
      return new ParkedJobs(new Map([['holdfast:process:id:parked', text]]));
    },
  };
}

test('only the names of parked jobs have a queue, and further jobs for them cost nothing', () =>
  inVirtualTime(async (open) => {
    const { recorder, read, writes } = workerOf(open);
    for (let i = 0; i < 1_000; i++) recorder.add('export', [`tenant:${i % 12}`, 'total']);
    recorder.add('mail', ['total']);
    const jobs = await read();
    expect(['tenant:11', 'total', 'tenant:12', 'invoice'].map((name) => jobs.queuesOf(name))).toEqual([
      ['export'],
      ['export', 'mail'],
      undefined,
      undefined,
    ]);
    expect(['', 'te', 'inv'].map((start) => jobs.queuesUnder(start)?.length)).toEqual([2, 1, undefined]);
    recorder.add('export', ['tenant:1', 'total']);
    expect(writes()).toHaveLength(2);
  }));

test('many names are recorded by their groups, and the size of a record is bounded', () =>
  inVirtualTime(async (open) => {
    const { recorder, read, writes } = workerOf(open);
    for (let i = 0; i < 5_000; i++) recorder.add('export', [`tenant:${i}`]);
    for (let i = 0; i < 5_000; i++)
      recorder.add('export', [`${i}`.replace(/\d/g, (n) => 'ghijklmnop'.charAt(Number(n)))]);
    const jobs = await read();
    expect(jobs.queuesOf('tenant:4999')).toEqual(['export']);
    expect(jobs.queuesUnder('tenant:499')).toEqual(['export']);
    expect(jobs.queuesOf('tenant:4999:settings')).toBeUndefined();
    expect(JSON.stringify(writes().at(-1)).length).toBeLessThan(20_000);
  }));

test('a name stays for as long as its job can be parked, in a busy process and after its exit', () =>
  inVirtualTime(async (open) => {
    const [busy, idle] = [workerOf(open), workerOf(open)];
    await using _ = await busy.holdfast.lock('other', { ttlMs: 60_000 }).acquire();
    for (const { recorder } of [busy, idle]) recorder.add('export', ['old']);
    await sleep(2 * HOUR);
    for (const { read } of [busy, idle]) expect((await read()).queuesOf('old')).toEqual(['export']);
    busy.recorder.add('export', ['new']);
    await sleep(HOUR / 6);
    for (const { read } of [busy, idle]) expect((await read()).queuesOf('old')).toBeUndefined();
    expect((await busy.read()).queuesOf('new')).toEqual(['export']);
  }));

test('a write that has failed is made up for while the process waits', () =>
  inVirtualTime(async (open) => {
    const { holdfast, recorder, read, refuse } = workerOf(open);
    await open().holdfast.lock('tenant', { ttlMs: 600_000 }).acquire();
    holdfast
      .lock('tenant')
      .acquire({ waitMs: Infinity })
      .catch(() => {});
    refuse(30_000);
    recorder.add('export', ['tenant']);
    await sleep(40_000);
    expect((await read()).queuesOf('tenant')).toBeUndefined();
    await sleep(30_000);
    expect((await read()).queuesOf('tenant')).toEqual(['export']);
  }));

test("a record applies only under its process's prefix, and a malformed one is ignored", () => {
  const record = parkingRecordOf(new Map([['export', ['tenant']]]));
  const records = new Map<string, unknown>([['lock:holdfast:process:a:parked', record]]);
  for (const [i, text] of ['null', '{', '{"format":1,"queues":[7]}', record.replace('1', '2')].entries())
    records.set(`shop:holdfast:process:${i}:parked`, text);
  const names = ['lock:tenant', 'shop:tenant', 'tenant'];
  expect(names.map((name) => new ParkedJobs(records).queuesOf(name))).toEqual([
    ['export'],
    undefined,
    undefined,
  ]);
});
