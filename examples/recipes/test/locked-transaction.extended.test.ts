import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, type Postgres, startPostgres } from '../../../packages/testkit/src/index.ts';
import { type FleetOptions, SHORT_TTL, startFleet } from './harness/fleet.ts';

let postgres: Postgres | { why: string };
beforeAll(async () => {
  postgres = await startPostgres();
}, 240_000);
beforeEach(({ skip }) => {
  if ('why' in postgres) skip(postgres.why);
});
afterAll(async () => {
  if (postgres && !('why' in postgres)) await postgres.shutdown();
});

let schemas = 0;

/** An empty account in a schema of its own. Every deposit also adds a row to the ledger. */
async function start(options: FleetOptions = {}) {
  const schema = `test${++schemas}`;
  const url = `${(postgres as Postgres).url}?options=-csearch_path%3D${schema}`;
  const db = new pg.Client(url);
  await db.connect();
  await db.query(`CREATE SCHEMA ${schema};
    CREATE TABLE fences (name text PRIMARY KEY, token bigint NOT NULL);
    CREATE TABLE account AS SELECT 0 AS balance; CREATE TABLE ledger (id serial)`);
  const fleet = await startFleet('locked-transaction', { ...options, env: { DATABASE_URL: url } });
  return {
    fleet,
    db,
    async expectDeposits(count: number) {
      const { rows } = await db.query(
        'SELECT balance, (SELECT count(*)::int FROM ledger) AS entries FROM account',
      );
      expect(rows).toEqual([{ balance: count, entries: count }]);
    },
    async [Symbol.asyncDispose]() {
      await fleet[Symbol.asyncDispose]();
      await db.end();
    },
  };
}

/** `pool.end()` resolves before its connections have closed, and the server's shutdown would fail them. */
function poolForTest(): pg.Pool {
  const pool = new pg.Pool({ connectionString: (postgres as Postgres).url });
  const closed: Promise<unknown>[] = [];
  pool.on('connect', (client) => closed.push(once(client, 'end')));
  onTestFinished(async () => void (await Promise.all([pool.end(), ...closed])));
  return pool;
}

describe.concurrent('a lock around a PostgreSQL transaction', () => {
  it('loses none of 510 concurrent updates', async () => {
    await using app = await start();
    const replies = await Promise.all(app.fleet.replicas.map((one) => one.call<number[]>('deposits', 170)));
    expect(new Set(replies.flatMap(({ value }) => value)).size).toBe(510);
    await app.expectDeposits(510);
  });

  it.for([
    ['before its transaction', 'freezeBeforeBegin', /stale fencing token/],
    ['just before its commit', 'freezeBeforeCommit', /lease is lost/],
  ] as const)('stores nothing of a holder that is paused past its ttl %s', async ([, call, message]) => {
    const constants = { 'locked-transaction': { IDLE_MS: 5_000 } };
    await using app = await start({ options: SHORT_TTL, constants });
    const [paused, ...rest] = app.fleet.replicas;
    const late = paused.call(call);
    await eventually(() => app.fleet.journal.events('frozen').length);
    for (const [i, replica] of rest.entries())
      expect(await replica.call('deposit')).toEqual({ value: i + 1 });
    paused.worker.cont();
    expect((await late).error?.message).toMatch(message);
    await app.expectDeposits(2);
    expect(await paused.call('deposit')).toEqual({ value: 3 });
  });

  it('reports a commit as a success although the lease was lost, and loses no update', async () => {
    await using app = await start({ options: { ttlMs: 300_000 } });
    const [a, b] = app.fleet.replicas;
    const first = a.call('deposit', { until: 'finish' });
    await app.fleet.journal.started();
    await app.fleet.server.command('FLUSHALL');
    const second = b.call('deposit');
    const blocked = "SELECT 1 FROM pg_locks WHERE relation = 'fences'::regclass GROUP BY pid";
    await eventually(async () => (await app.db.query(blocked)).rowCount === 2);
    a.open('finish');
    expect(await Promise.all([first, second])).toEqual([{ value: 1 }, { value: 2 }]);
    await app.expectDeposits(2);
  });

  it('rolls back after a throw, a swallowed error, a hang and a kill', async () => {
    await using app = await start({
      options: SHORT_TTL,
      constants: { 'locked-transaction': { IDLE_MS: 600_000 } },
    });
    const [a, b] = app.fleet.replicas;
    const hang = { until: 'never', ignoresSignal: true };
    expect((await a.call('deposit', { throws: 'overdrawn' })).error?.message).toBe('overdrawn');
    expect((await a.call('swallowAnError')).error?.message).toMatch(/rolled back/);
    expect((await a.call('deposit', hang, { maxHoldMs: 2_000 })).error?.name).toBe('LeaseLostError');
    expect(await a.call('deposit')).toEqual({ value: 1 }); // its pool has only one connection
    const runs = app.fleet.journal.runs().length;
    a.call('deposit', hang);
    await app.fleet.journal.started(runs + 1);
    await a.kill();
    expect(await b.call('deposit')).toEqual({ value: 2 });
    await app.expectDeposits(2);
  });

  it('writes nothing during READONLY and OOM, and commits through a rolling restart', async () => {
    await using app = await start({ constants: { 'locked-transaction': { IDLE_MS: 600_000 } } });
    const { fleet } = app;
    for (const fault of ['READONLY', 'OOM'] as const) {
      const heal = await fleet.fault(fault);
      expect((await fleet.replicas[0].call('deposit', {}, { waitMs: 2_000 })).error?.name).toBe(
        'ServerRefusedError',
      );
      await heal();
    }
    await app.expectDeposits(0);

    for (const [i, old] of fleet.replicas.entries()) {
      old.call('deposit', { until: 'finish' });
      await fleet.journal.started(2 * i + 1);
      const next = (await fleet.start()).call('deposit');
      await fleet.queued('account', 1);
      await old.terminate();
      old.open('finish');
      expect(await next).toEqual({ value: 2 * i + 2 });
      expect(await old.exited).toEqual({ code: 0, signal: null });
    }
    await app.expectDeposits(6);
  });
});

it('the statement of fence-single-statements.md reads a write in flight, and refuses a later stale one', async () => {
  const page = ['../../../docs/recipes/postgres.md', '../fence-single-statements.md']
    .map((file) => readFileSync(new URL(file, import.meta.url), 'utf8'))
    .join('\n');
  const [, statement = ''] = /^```sql\n(.*?)^```$/ms.exec(page) ?? [];
  const pool = poolForTest();
  for (const [table] of page.matchAll(/CREATE TABLE [^;`]+/g)) await pool.query(table);
  const run = async (db: pg.Pool | pg.PoolClient, token: number, balance: number | null) =>
    (await db.query(statement, ['wallet:7', token, 7, balance])).rows;
  const [older, newer] = [2 ** 50, 2 ** 50 + 1];
  expect(await run(pool, older, null)).toEqual([{ balance: 100 }]);

  const slow = await pool.connect();
  onTestFinished(() => slow.release());
  await slow.query('BEGIN');
  await run(slow, older, 150);
  const read = run(pool, newer, null);
  await eventually(async () => (await pool.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount === 1);
  await slow.query('COMMIT');
  expect(await read).toEqual([{ balance: 150 }]);

  expect(await run(pool, older, 0)).toEqual([]);
  expect(await run(pool, newer, null)).toEqual([{ balance: 150 }]);
  expect(await run(pool, newer, 151)).toEqual([{ balance: 151 }]);
});
