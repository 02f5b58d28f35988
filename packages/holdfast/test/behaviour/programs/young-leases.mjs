/** Reports how many of the buffers that ended leases refer to are left after minor garbage collections alone. */
import { Holdfast } from 'holdfast';
import { CALLS, countLeft, newBuffer } from './young-garbage.mjs';

const holdfast = Holdfast.inMemory({ ttlMs: 600_000 });
const targets = {
  lock: (name) => holdfast.lock(name),
  semaphore: (name) => holdfast.semaphore(`${name}:seats`, { limit: 1 }),
  all: (name) => holdfast.all([`${name}:a`, `${name}:b`]),
};

function work({ signal }) {
  const buffer = newBuffer();
  signal.addEventListener('abort', () => buffer);
}

const left = {};
for (const [kind, targetOf] of Object.entries(targets))
  left[kind] = await countLeft((i) => targetOf(`name:${i}`).use(work));
await holdfast.close();
process.send({ calls: CALLS, left });
