/** A service with metrics. Each message names one of its actions, and is sent back when that is done. */
import { setTimeout as sleep } from 'node:timers/promises';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { Holdfast } from 'holdfast';
import { instrument } from 'holdfast/opentelemetry';
import { Redis } from 'ioredis';

const { redisPorts, port, options } = JSON.parse(process.argv[2]);
const clients = redisPorts.map((port) => new Redis({ host: '127.0.0.1', port }).on('error', () => {}));
const holdfast = new Holdfast(clients.length > 1 ? clients : clients[0], { prefix: false, ...options });
const exporter = new PrometheusExporter({ host: '127.0.0.1', port, preventServerStart: true });
instrument(holdfast, { meterProvider: new MeterProvider({ readers: [exporter] }) });

const order = holdfast.lock('order:1');
const times = (count, call) => Promise.allSettled(Array.from({ length: count }, (_, i) => call(i)));
const aborted = ({ signal }) => sleep(3_600_000, undefined, { signal });

let isResting = false;
let serial = 0;

async function repeat(callers, call) {
  while (!isResting) await Promise.all([times(callers, call), sleep(250)]);
}

const actions = {
  listen: () => exporter.startServer(),
  succeed: () => order.use(() => {}),
  useTenGroups: () => times(10, (i) => holdfast.lock('ghijklmnop'[i]).use(() => {})),
  hold: () => order.acquire(),
  burst: () => times(20, () => order.use(() => {}, { waitMs: 5_000 })),
  async stall() {
    await holdfast.lock('order:2').acquire({ ttlMs: 3_000 });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_100);
  },
  serve: () => void repeat(10, () => order.use(() => sleep(10))),
  serveFreeLocks: () => void repeat(2, () => holdfast.lock(`order:${serial++}`).use(() => {})),
  rest() {
    isResting = true;
  },
  /** Holdfast's own times are not scaled like those of the rules. */
  skipFiveMinutes() {
    const now = performance.now.bind(performance);
    performance.now = () => now() + 300_000;
  },
  serveWithSignals: () => void repeat(1, () => order.use(() => {}, { signal: AbortSignal.timeout(200) })),
  overload: () => void repeat(50, () => order.use(() => sleep(500), { waitMs: 4_000 })),
  schedule() {
    const job = holdfast.lock('job', { minHoldMs: 2_000 });
    void repeat(2, () => job.tryUse(() => {}));
    void repeat(2, () => job.use(() => {}, { waitMs: 0 }));
  },
  lead: () => void holdfast.lead('leader', aborted),
  longJob: () => holdfast.lock(`export:${process.pid}`).acquire(),
  async shutDown() {
    await holdfast.close({ drainMs: 500 });
    await Promise.all(clients.map((client) => client.quit()));
  },
};

process.on('message', async (action) => {
  await actions[action]();
  process.send(action);
});
process.send('started');
