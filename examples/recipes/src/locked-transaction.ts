import { once } from 'node:events';
import type { Lock, Term } from 'holdfast';
import type { Pool, PoolClient } from 'pg';

const IDLE_MS = 10_000; // PostgreSQL rolls back after this much silence

const FENCE = `INSERT INTO fences VALUES ($1, $2)
  ON CONFLICT (name) DO UPDATE SET token = excluded.token
  WHERE fences.token <= excluded.token`;

type Work<T> = (client: PoolClient, signal: AbortSignal) => Promise<T>;

/** Resolves with the result of `work` once that is committed. */
export function lockedTransaction<T>(
  lock: Lock,
  pool: Pool,
  work: Work<T>,
): Promise<T> {
  // A committed update must not be retried.
  return lock.use((lease) => fencedTransaction(lock.name, lease, pool, work), {
    keepResult: true,
  });
}

/** The same for a lease that you already hold, or for a leader's term. */
export async function fencedTransaction<T>(
  name: string,
  { fencingToken, signal }: Term,
  pool: Pool,
  work: Work<T>,
): Promise<T> {
  let committed = false;
  const client = await pool.connect();
  const ignore = () => {}; // the next query reports a broken connection
  client.on('error', ignore);
  const ended = new AbortController();
  const lost = once(signal, 'abort', { signal: ended.signal }).catch(ignore);
  try {
    await client.query(
      `BEGIN; SET LOCAL idle_in_transaction_session_timeout = ${IDLE_MS}`,
    );
    const { rowCount } = await client.query(FENCE, [name, fencingToken]);
    if (rowCount === 0)
      throw new Error(
        `stale fencing token: a later holder of ${name} has written`,
      );
    signal.throwIfAborted();
    const result = work(client, signal);
    await Promise.race([result, lost]);
    signal.throwIfAborted();
    const value = await result;
    const { command } = await client.query('COMMIT');
    if (command !== 'COMMIT')
      throw new Error(
        'the transaction was rolled back after a failed statement',
      );
    committed = true;
    return value;
  } finally {
    ended.abort();
    // release(true) closes the connection, which rolls back.
    client.off('error', ignore).release(!committed);
  }
}
