import type { Lease, Lock } from 'holdfast';
import type { Pool, PoolClient } from 'pg';

const IDLE_MS = 10_000; // PostgreSQL rolls back a transaction that sends nothing for this long

const FENCE = `INSERT INTO fences VALUES ($1, $2)
  ON CONFLICT (name) DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token`;

/** Runs `work` in a transaction, under the lock. Resolves with its result once that is committed. */
export async function lockedTransaction<T>(
  lock: Lock,
  pool: Pool,
  work: (client: PoolClient, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  async function run({ fencingToken, signal }: Lease) {
    let committed = false;
    const lost = new Promise((resolve) => signal.addEventListener('abort', resolve));
    const client = await pool.connect();
    const ignore = () => {}; // the next query reports a broken connection
    client.on('error', ignore);
    try {
      await client.query(`BEGIN; SET LOCAL idle_in_transaction_session_timeout = ${IDLE_MS}`);
      const { rowCount } = await client.query(FENCE, [lock.name, fencingToken]);
      if (rowCount === 0) throw new Error(`stale fencing token: a later holder of ${lock.name} has written`);
      const result = work(client, signal);
      await Promise.race([result, lost]);
      signal.throwIfAborted();
      const value = await result;
      const { command } = await client.query('COMMIT');
      if (command !== 'COMMIT') throw new Error('the transaction was rolled back after a failed statement');
      committed = true;
      return value;
    } finally {
      client.off('error', ignore).release(!committed); // true closes the connection, which rolls back
    }
  }
  return await lock.use(run, { keepResult: true }); // a committed update must not be retried
}
