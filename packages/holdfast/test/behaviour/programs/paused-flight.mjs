// A worker thread on node-redis, which writes its commands in an immediate. It waits for the result of another
// instance's singleFlight, and then stops its event loop for good.
import { parentPort, workerData } from 'node:worker_threads';
import { Holdfast } from 'holdfast';
import { createClient } from 'redis';

const LONG = 600_000;
const { port, name, others, gate } = workerData;
const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
// With a longer ttl, the waiter would get only an offer.
const holdfast = new Holdfast(client, { prefix: false, ttlMs: 30_000, waitMs: LONG, commandTimeoutMs: LONG });
// With a command in flight, the release is collected for a batch, and reaches the client a tick later.
const keepBusy = () => holdfast.inspect('other').then(keepBusy);
for (let i = 0; i < 8 * others; i++) void keepBusy();
parentPort.once('message', () => {
  parentPort.postMessage('blocked');
  Atomics.wait(gate, 0, 0);
});
parentPort.postMessage(await holdfast.singleFlight(name, () => 'ran again'));
Atomics.wait(gate, 0, 1);
