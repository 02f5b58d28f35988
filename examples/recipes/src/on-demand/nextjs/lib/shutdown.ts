// lib/shutdown.ts
import { holdfast, ui } from './holdfast';

let drained: Promise<unknown> | undefined;
for (const signal of ['SIGTERM', 'SIGINT'] as const) {
  const handlers = process.listeners(signal);
  process.removeAllListeners(signal).on(signal, async () => {
    drained ??= Promise.allSettled([
      holdfast.close({ drainMs: 25_000 }),
      ui.close(), // an open dashboard tab would keep the server alive
    ]);
    await drained;
    for (const handler of handlers) handler(signal);
  });
}
