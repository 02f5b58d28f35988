/** A process that acquires and releases one lock on command. */
import { recordUnhandled } from '../bounded.ts';
import { connect } from '../clients.ts';
import { nowMs } from '../clock.ts';
import { messageOf, type Release } from '../libraries/contender.ts';
import { contenderOf } from '../libraries/index.ts';
import type { Assignment } from './recovery.ts';

const { port, contender, name, ttlMs } = JSON.parse(process.env.ASSIGNMENT ?? '{}') as Assignment;
process.once('disconnect', () => process.exit());
recordUnhandled();
const one = contenderOf(contender);
const client = await connect(one.on[0] ?? 'ioredis6', port);
const lock = await one.lock?.(client, { ttlMs });
let release: Release | undefined;

/** Retries if the library gives up, since we measure when the lock becomes available. */
async function acquire(): Promise<void> {
  process.send?.({ type: 'acquiring' });
  while (release === undefined) {
    try {
      release = await lock?.acquire(name);
    } catch (error) {
      process.send?.({ type: 'failed', message: messageOf(error) });
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }
  process.send?.({ type: 'acquired', at: nowMs() });
}

const actions: Record<string, () => Promise<unknown>> = {
  acquire,
  release: async () => release?.().catch(() => {}),
};

process.on('message', (message: string) => void actions[message]?.());
process.send?.({ type: 'ready' });
