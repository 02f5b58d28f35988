// lib/background.ts
import { setTimeout as sleep } from 'node:timers/promises';
import { holdfast, ui } from './holdfast';
import { relayOutbox } from './work';

// Do not await this: it resolves at shutdown, and Next.js serves nothing until register() has returned.
holdfast
  .lead('outbox', async ({ signal, fencingToken }) => {
    while (!signal.aborted) {
      await relayOutbox(fencingToken);
      await sleep(200);
    }
  })
  .catch(console.error);

// The signal handlers of Next.js end with process.exit(), so they have to run after the drain.
let drained: Promise<unknown> | undefined;
for (const signal of ['SIGTERM', 'SIGINT'] as const) {
  const handlers = process.listeners(signal);
  process.removeAllListeners(signal).on(signal, async () => {
    drained ??= Promise.allSettled([
      holdfast.close({ drainMs: 10_000 }),
      ui.close(),
    ]);
    await drained;
    for (const handler of handlers) handler(signal);
  });
}
