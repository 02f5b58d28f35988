import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { closedPort, eventually } from '../../../packages/testkit/src/index.ts';
import { post, tally } from './support/http.ts';
import {
  type Build,
  buildApp,
  deploy,
  installNext,
  LOCKS_TOKEN,
  type NextServer,
  stageApp,
} from './support/next-app.ts';

let build: Build;
let output: string;
let missing: string | undefined;

beforeAll(async () => {
  const packages = await installNext().catch((error) => {
    missing = `Next.js could not be installed: ${error.message}`;
  });
  if (!packages) return;
  build = stageApp(packages);
  output = await buildApp(build);
}, 900_000);
beforeEach(({ skip }) => skip(missing !== undefined, missing));

type App = Awaited<ReturnType<typeof deploy>>;

const three = ({ start }: App) => Promise.all([start(), start(), start()]);
const stateOf = async (server: NextServer) => JSON.parse((await server.plain()).body ?? '');
const waiting = (server: NextServer, count: number) =>
  eventually(async () => (await stateOf(server)).queueLength === count, { what: `${count} waiters` });

describe("Next.js's file tracing", () => {
  /** The folders of the package from which the standalone output has files. */
  const traced = ({ app }: Build): Set<string> =>
    new Set(
      readdirSync(join(app, '.next/standalone'), { recursive: true, encoding: 'utf8' }).flatMap(
        (file) => /(?<=node_modules\/holdfast\/packages\/)\w+/.exec(file) ?? [],
      ),
    );

  it('takes neither the command nor the reviewer along', () => {
    expect([...traced(build)].filter((folder) => folder !== 'holdfast')).toEqual([]);
  });

  it('takes only the library along if the package is external', { timeout: 900_000 }, async () => {
    const external = stageApp(build.packages, { serverExternalPackages: ['holdfast'] });
    await buildApp(external);
    expect(traced(external)).toEqual(new Set(['holdfast']));
  });
});

describe.concurrent('a Next.js production build', () => {
  it('needs no Redis, and has no warnings', () => {
    expect(output).toContain('/api/render');
    expect(output).not.toMatch(/ECONNREFUSED|warning/i);
  });

  it('answers 503 under ten times the load, with two copies of the library', async () => {
    await using app = await deploy(build);
    const servers = await three(app);
    for (const server of servers) expect(await stateOf(server)).toMatchObject({ copies: 2 });
    let answered = 0;
    const burst = servers.flatMap((server) =>
      Array.from({ length: 47 }, () => server.render({ until: 'finish' }).finally(() => answered++)),
    );
    await eventually(() => answered >= 127); // all but two holders, and four waiters in each process
    await app.journal.started(2, 'render');
    app.open('finish');
    const answers = await Promise.all(burst);
    const { 200: served = 0, ...refused } = tally(answers);
    expect(refused).toEqual({ 503: 141 - served });
    expect(app.journal.outcomes('render')).toEqual(Array(served).fill('done'));
    expect(app.journal.peak('render')).toBe(2);
    for (const { worker } of servers) expect(worker.stderr).not.toContain('Error');
  });

  it('renders nothing for a client that left or during READONLY and OOM, and survives a throw', async () => {
    await using app = await deploy(build);
    const [a, b, c] = await three(app);
    const holders = [a, b].map((server) => server.render({ until: 'finish' }));
    await app.journal.started(2, 'render');
    const gone = c.render({ job: 'gone' });
    await waiting(a, 1);
    gone.hangUp();
    await waiting(a, 0);
    app.open('finish');
    expect(tally(await Promise.all(holders))).toEqual({ 200: 2 });
    expect(await a.render({ throws: 'bad template' })).toMatchObject({ status: 500 });

    await app.redis.command('REPLICAOF', '127.0.0.1', await closedPort());
    expect(await b.render()).toMatchObject({ status: 503, retryAfter: '1' });
    await app.redis.command('REPLICAOF', 'NO', 'ONE');
    await app.redis.command('CONFIG', 'SET', 'maxmemory', 1);
    expect(await b.render()).toMatchObject({ status: 503, retryAfter: '1' });
    await app.redis.command('CONFIG', 'SET', 'maxmemory', 0);
    expect(await b.render()).toMatchObject({ status: 200, body: '{"rendered":true}' });
    expect(app.journal.outcomes('render')).toEqual(['done', 'done', 'failed', 'done']);
    expect(app.journal.runs('gone')).toEqual([]);
  });

  it('does not invite a retry of a render that has lost its lease', async () => {
    await using app = await deploy(build);
    const server = await app.start();
    const response = server.render({ until: 'never' });
    await app.journal.started(1, 'render');
    await app.redis.command('DEL', 'lock:renderer');
    expect(await response).toMatchObject({ status: 500 });
  });

  it('holds a permit for a streamed answer until it ends, its client leaves or its lease is lost', async () => {
    await using app = await deploy(build);
    const [a, b] = await Promise.all([app.start(), app.start()]);
    const ask = (server: NextServer, job: string, plan = {}) =>
      post(`${server.url}/api/chat`, { job, until: job, ...plan });
    const cancelled = (job: string) =>
      eventually(() => app.journal.events('cancelled').some((event) => event.job === job), { what: job });
    const [complete, leaving] = [ask(a, 'complete'), ask(b, 'leaving')];
    const early = ask(a, 'early', { after: 'answer' });
    await Promise.all([complete.begun, leaving.begun, app.journal.started(1, 'early asked')]);

    const fourth = ask(b, 'fourth');
    const client = new Redis(app.redis.url);
    const holdfast = new Holdfast(client, { prefix: 'lock' });
    const model = holdfast.semaphore('model');
    await eventually(async () => (await model.inspect()).queueLength === 1);
    await holdfast.close();
    client.disconnect();
    leaving.hangUp();
    await Promise.all([cancelled('leaving'), fourth.begun]);
    early.hangUp();
    await a.plain();
    app.open('answer');
    await cancelled('early');
    app.open('complete');
    expect(await complete).toMatchObject({ status: 200, body: 'data: first\n\n' });

    await app.redis.command('FLUSHALL');
    expect(await fourth).toEqual({ status: 'cut off' });
    await cancelled('fourth');
  });

  it('relays in one process at a time, and in another after the leader is killed', async () => {
    await using app = await deploy(build);
    const servers = await three(app);
    const { replica } = await app.journal.started(1, 'relay');
    await servers.find(({ name }) => name === replica)?.kill();
    await app.journal.started(2, 'relay');
    expect(app.journal.outcomes('relay')).toEqual(['killed', 'running']);
    expect(app.journal.peak('relay')).toBe(1);
  });

  it('finishes rounds and requests in a rolling restart, and exits despite an open dashboard', async () => {
    await using app = await deploy(build);
    const { journal } = app;
    const old = await three(app);
    await journal.started(1, 'relay');
    while (old.length > 0) {
      const leader = old.findIndex(({ name }) => name === journal.runs('relay').at(-1)?.replica);
      const [server] = old.splice(Math.max(leader, 0), 1) as [NextServer];
      const { name } = server;
      await app.start();
      expect((await fetch(`${server.url}/locks/events`)).status).toBe(401);
      const tab = await fetch(`${server.url}/locks/events`, { headers: { 'x-holdfast-token': LOCKS_TOKEN } });
      expect(tab.status).toBe(200);
      const rendering = server.render({ job: name, until: `render-${name}` });
      const plain = server.plain({ until: `plain-${name}` });
      await journal.started(1, name);
      await eventually(() => journal.outcomes('plain').includes('running'));

      process.kill(server.worker.pid, 'SIGTERM');
      await tab.text();
      expect(await server.render({ job: 'too late' })).toMatchObject({ status: 503 });
      app.open(`render-${name}`);
      expect(await rendering).toMatchObject({ status: 200 });
      const rounds = journal.runs('relay').length;
      app.open(`relay-${name}`);
      if (leader >= 0) await journal.started(rounds + 1, 'relay');
      // Next.js has stopped listening, and still finishes the request that has no lock.
      await eventually(async () => (await server.render()).status === 'cut off');
      app.open(`plain-${name}`);
      expect(await plain).toMatchObject({ status: 200 });
      expect(await server.exited).toEqual({ code: 143, signal: null });
    }
    expect(journal.runs().filter(({ outcome }) => outcome === 'killed')).toEqual([]);
    expect(journal.runs('too late')).toEqual([]);
    expect(journal.peak('relay')).toBe(1);
  });
});
