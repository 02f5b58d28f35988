/**
 * Finds out whether minor garbage collections alone free what a call has referred to. A WeakRef cannot tell,
 * since those collections treat it as strong. Needs `--expose-gc`.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

const BYTES = 1_000_000;

export const CALLS = 50;
export const newBuffer = () => new ArrayBuffer(BYTES);

async function buffersAfterMinorCollections() {
  await nextTurn();
  for (let i = 0; i < 3; i++) globalThis.gc({ type: 'minor' });
  return process.memoryUsage().arrayBuffers / BYTES;
}

/** Counts the calls after which a buffer of `newBuffer` is left. */
export async function countLeft(call) {
  let left = 0;
  for (let i = 0; i < CALLS; i++) {
    const before = await buffersAfterMinorCollections();
    await call(i);
    if ((await buffersAfterMinorCollections()) - before > 0.5) left++;
  }
  return left;
}
