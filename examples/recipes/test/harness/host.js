// One replica of a service: a client, an instance, the graceful shutdown, and a file of
// `../services`, whose functions the test calls over IPC.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { openHistory } from '@holdfast/testkit';
import { Holdfast } from 'holdfast';
import { shutDownGracefully } from 'holdfast/shutdown';
import { Redis } from 'ioredis';

const { service, replica, journal, url, options } = JSON.parse(process.argv[2]);
const history = openHistory(journal);
const record = (type, fields) => history.record({ ...fields, type, replica });

const redis = new Redis(url).on('error', () => {});
const holdfast = new Holdfast(redis, { prefix: 'lock', ...options });
holdfast.on('warning', ({ code, message }) => record('warning', { code, message }));
holdfast.on('lost', ({ name }) => record('lost', { name }));
const stopping = shutDownGracefully(holdfast, {
  beforeDrain: () => functions.finishRequests?.(),
  afterDrain: () => redis.disconnect(),
});
stopping.addEventListener('abort', () => {
  record('stopping');
  process.channel.unref(); // a real service has no IPC channel to keep it alive
});

const gates = new EventEmitter().setMaxListeners(0);
let runs = 0;

/** Stands in for the user's work, and records its start and its end. `Plan` in fleet.ts lists the options. */
async function work(job, plan, signal) {
  const { ms = 0, until, throws, ignoresSignal } = plan ?? {};
  const run = `${replica}-${++runs}`;
  const cancellable = { signal: ignoresSignal ? undefined : signal };
  const busy = setInterval(() => {}, 60_000); // real work keeps the process alive, too
  record('start', { job, run });
  try {
    await (until ? once(gates, until, cancellable) : sleep(ms, undefined, cancellable));
    if (throws) throw new Error(throws);
    record('end', { job, run, outcome: 'done' });
  } catch (error) {
    record('end', { job, run, outcome: error.name === 'AbortError' ? 'aborted' : 'failed' });
    throw error;
  } finally {
    clearInterval(busy);
  }
}

const { default: start } = await import(`../services/${service}.js`);
const functions = await start({ holdfast, redis, stopping, work, record, replica });

process.on('message', async ({ open, id, name, args }) => {
  if (open) return void gates.emit(open);
  try {
    process.send({ id, value: await functions[name](...args) });
  } catch (error) {
    process.send({ id, error: { name: error.name, code: error.code, message: error.message } });
  }
});
await redis.ping();
process.send('ready');
