/**
 * Reports how many of the buffers that ended leases refer to are left after minor garbage collections alone.
 * A WeakRef cannot tell, since those collections treat it as strong. Needs `--expose-gc`.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Holdfast } from 'holdfast';

const CALLS = 50;
const BYTES = 1_000_000;

const holdfast = Holdfast.inMemory({ ttlMs: 600_000 });
const targets = {
  lock: (name) => holdfast.lock(name),
  semaphore: (name) => holdfast.semaphore(`${name}:seats`, { limit: 1 }),
  all: (name) => holdfast.all([`${name}:a`, `${name}:b`]),
};

async function buffersAfterMinorCollections() {
  await nextTurn();
  for (let i = 0; i < 3; i++) globalThis.gc({ type: 'minor' });
  return process.memoryUsage().arrayBuffers / BYTES;
}

function work({ signal }) {
  const buffer = new ArrayBuffer(BYTES);
  signal.addEventListener('abort', () => buffer);
}

const left = {};
for (const [kind, targetOf] of Object.entries(targets)) {
  left[kind] = 0;
  for (let i = 0; i < CALLS; i++) {
    const before = await buffersAfterMinorCollections();
    await targetOf(`name:${i}`).use(work);
    if ((await buffersAfterMinorCollections()) - before > 0.5) left[kind]++;
  }
}
await holdfast.close();
process.send({ calls: CALLS, left });
