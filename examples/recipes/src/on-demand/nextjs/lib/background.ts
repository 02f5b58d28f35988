// lib/background.ts
import { setTimeout as sleep } from 'node:timers/promises';
import { holdfast } from './holdfast';
import { relayOutbox } from './work';

// Do not await this: it resolves at shutdown, and Next.js serves nothing
// until register() has returned.
holdfast
  .lead('outbox', async ({ signal, fencingToken }) => {
    while (!signal.aborted) {
      await relayOutbox(fencingToken);
      await sleep(200);
    }
  })
  .catch(console.error);
