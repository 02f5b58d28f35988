/** The memory of a lease and of a waiter, for the table in docs/operations/limits.md. */
import { startServer } from '@holdfast/testkit';
import { type Column, type Part, type Row, rowOf } from '../part.ts';
import { Pool } from '../pool.ts';
import type { Assignment, Bytes, Job, Kind } from './memory-worker.ts';

const KINDS: readonly (readonly [Kind, label: string])[] = [
  ['lock', 'held lock'],
  ['signal', 'held lock whose signal was read'],
  ['permit', 'permit'],
  ['waiter', 'waiter'],
];

const COLUMNS: readonly Column[] = [
  { id: 'serverBytes', label: 'server, bytes', digits: 0, better: 'less' },
  { id: 'processBytes', label: 'process, bytes', digits: 0, better: 'less' },
];

async function measure(kind: Kind, count: number): Promise<Bytes> {
  await using server = await startServer();
  await using worker = new Pool<Assignment, Job, Bytes>('parts/memory-worker.js', [
    { port: server.port, kind },
  ]);
  // Scripts, connections and compiled code take their memory once.
  await worker.run({ count: 1_000 });
  return (await worker.run({ count }))[0];
}

export const memory: Part = {
  id: 'memory',
  what: 'the memory of a held lock, a permit and a waiter',
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const [id, label] of KINDS) {
      progress(label);
      rows.push(rowOf({ id, label, role: 'holdfast' }, await measure(id, quick ? 1_000 : 50_000)));
    }
    const notes = ['The growth of used_memory, and of heapUsed after garbage collection.'];
    return [{ id: 'memory', title: 'Memory', columns: COLUMNS, rows, aims: [], notes }];
  },
};
