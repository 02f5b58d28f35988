import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, type FleetOptions, type Plan, SHORT_TTL, startFleet } from './harness/fleet.ts';
import type { Replica } from './harness/replica.ts';
import { post, tally } from './support/http.ts';

interface Call {
  job: string;
  plan?: Plan;
  /** Of the lock. */
  options?: object;
  late?: boolean;
}

function portOf(fleet: Fleet, { name }: Replica): number {
  return Number(fleet.journal.events('listening').find(({ replica }) => replica === name)?.port);
}

function queryOf({ job, plan = {}, options, late }: Call): URLSearchParams {
  const query = { job, plan: JSON.stringify(plan), options: JSON.stringify({ waitMs: 60_000, ...options }) };
  return new URLSearchParams({ ...query, ...(late && { late: 'yes' }) });
}

describe.each(['Express', 'Fastify'])('a lock per request in %s', (FRAMEWORK) => {
  async function start(options: FleetOptions = {}) {
    const fleet = await startFleet('per-request', { ...options, env: { FRAMEWORK } });
    const send = (path: string) => (replica: Replica, call: Call) =>
      post(`http://127.0.0.1:${portOf(fleet, replica)}${path}?${queryOf(call)}`);
    const waiting = (count: number) =>
      eventually(async () => (await fleet.replicas[2].call('waiting')).value === count);
    return Object.assign(fleet, { checkOut: send('/checkout'), download: send('/export'), waiting });
  }
  const jobs = (fleet: Fleet) => fleet.journal.runs().map(({ job, outcome }) => `${job} ${outcome}`);

  it.concurrent('runs nothing for clients that left, and keeps the lock while work continues', async () => {
    await using app = await start();
    const [a, b, c] = app.replicas;
    const holder = app.checkOut(a, { job: 'holder', plan: { until: 'finish' } });
    await app.journal.started();
    holder.hangUp();

    const waiter = app.checkOut(b, { job: 'left while waiting' });
    await app.waiting(1);
    waiter.hangUp();
    await app.waiting(0);

    const early = app.checkOut(b, { job: 'left during the login', late: true });
    await eventually(() => app.journal.events('logging in').length);
    early.hangUp();
    await eventually(() => app.journal.events('arrived').length === 3);

    const socket = connect(portOf(app, b), '127.0.0.1');
    const request = `POST /checkout?${queryOf({ job: 'pipelined' })} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
    socket.write(request.repeat(2));
    await app.waiting(2);
    socket.destroy();
    await app.waiting(0);

    const patient = app.checkOut(c, { job: 'patient' });
    await app.waiting(1);
    a.open('finish');
    expect(await patient).toMatchObject({ status: 200, body: '{"job":"patient"}' });
    expect(jobs(app)).toEqual(['holder done', 'patient done']);
    expect(app.journal.peak()).toBe(1);
    expect(app.replicas.map(({ worker }) => worker.stderr)).toEqual(['', '', '']);
  });

  it.concurrent('counts a stream until it ends, its client leaves or its time is up', async () => {
    await using app = await start();
    const [a, b, c] = app.replicas;
    const complete = app.download(a, { job: 'complete', plan: { until: 'finish' } });
    const abandoned = app.download(b, { job: 'abandoned', plan: { until: 'never' } });
    await Promise.all([complete.begun, abandoned.begun]);
    const impatient = { job: 'third', options: { waitMs: 500 } };
    expect(await app.download(c, impatient)).toMatchObject({ status: 503, retryAfter: '1' });

    abandoned.hangUp();
    const endless = app.download(c, {
      job: 'endless',
      plan: { until: 'never' },
      options: { maxHoldMs: 2_000 },
    });
    expect(await endless).toMatchObject({ status: 'cut off' });
    // The client can see the connection end before the server has emitted `close`.
    await eventually(() => app.journal.outcomes('endless')[0] === 'aborted');
    expect(await app.download(b, { job: 'next' })).toMatchObject({ status: 200, body: 'first,last' });
    a.open('finish');
    expect(await complete).toMatchObject({ status: 200, body: 'first,last' });
    expect(jobs(app).sort()).toEqual(['abandoned aborted', 'complete done', 'endless aborted', 'next done']);
  });

  it.concurrent('serves the next request after a handler throws, hangs or is killed', async () => {
    await using app = await start({ options: SHORT_TTL });
    const [a, b, c] = app.replicas;
    expect(await app.checkOut(a, { job: 'throws', plan: { throws: 'declined' } })).toMatchObject({
      status: 500,
    });

    const plan = { until: 'never', ignoresSignal: true };
    const hung = app.checkOut(b, { job: 'hangs', plan, options: { maxHoldMs: 2_000 } });
    expect(await hung).toMatchObject({ status: 500 });

    app.checkOut(a, { job: 'dies', plan });
    await app.journal.started(1, 'dies');
    const next = app.checkOut(c, { job: 'next' });
    await a.kill();
    expect(await next).toMatchObject({ status: 200 });
    expect(jobs(app)).toEqual(['throws failed', 'hangs running', 'dies killed', 'next done']);
  });

  it.concurrent('answers 503 and runs nothing during READONLY and OOM, and under ten times the load', async () => {
    await using app = await start();
    const [a] = app.replicas;
    for (const fault of ['READONLY', 'OOM'] as const) {
      const heal = await app.fault(fault);
      // A wait may end before the server's refusal arrives. The answer is the same, but not the logged cause.
      do {
        const refused = await app.checkOut(a, { job: fault, options: { waitMs: 2_000 } });
        expect(refused).toMatchObject({ status: 503 });
      } while (!a.worker.stderr.includes(fault));
      await heal();
    }

    // There is room for the holder and for four waiters in each process.
    const holder = app.checkOut(a, { job: 'holder', plan: { until: 'finish' } });
    await app.journal.started();
    let answered = 0;
    const burst = app.replicas.flatMap((replica) =>
      Array.from({ length: 40 }, (_, i) =>
        app
          .checkOut(replica, { job: `${replica.name}-${i}`, options: { maxWaiters: 4 } })
          .finally(() => answered++),
      ),
    );
    await eventually(() => answered === 108);
    a.open('finish');
    expect(tally(await Promise.all([holder, ...burst]))).toEqual({ 200: 13, 503: 108 });
    expect(app.journal.outcomes()).toEqual(Array(13).fill('done'));
    expect(app.journal.peak()).toBe(1);
  });

  it.concurrent('finishes the running and the waiting request in a rolling restart', async () => {
    await using app = await start();
    for (const [i, old] of app.replicas.entries()) {
      const running = app.checkOut(old, { job: `running ${i}`, plan: { until: 'finish' } });
      await app.journal.started(1, `running ${i}`);
      const waiter = app.checkOut(old, { job: `waiting ${i}` });
      await app.waiting(1);
      const fresh = await app.start();
      app.replicas[i] = fresh;
      await old.terminate();
      old.open('finish');
      expect(tally(await Promise.all([running, waiter]))).toEqual({ 200: 2 });
      expect(await old.exited).toEqual({ code: 0, signal: null });
    }
    expect(jobs(app)).toEqual([0, 1, 2].flatMap((i) => [`running ${i} done`, `waiting ${i} done`]));
    expect(app.journal.peak()).toBe(1);
  });
});
