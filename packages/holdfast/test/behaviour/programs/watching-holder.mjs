/**
 * Holds a lock and stops its own process after the first renewal; reports in which order things happened once
 * it was continued.
 */
import { Holdfast } from 'holdfast';
import { connect } from './connect.mjs';
import { faults } from './faults.mjs';

const [, , port, name] = process.argv;
const log = [];
const { client, quit } = await connect('ioredis', port);
const holdfast = new Holdfast(client, { prefix: false });
const lease = await holdfast.lock(name, { ttlMs: 1_500 }).acquire();
holdfast.on('renewed', () => {
  log.push('renewed');
  process.send('renewed');
});
lease.signal.addEventListener('abort', () => log.push('aborted'));

const looking = setInterval(() => {
  if (log.at(-1) === 'renewed') {
    process.kill(process.pid, 'SIGSTOP');
    log.push('woke');
  }
  log.push(lease.signal.aborted ? 'gone' : 'held');
  if (log.at(-1) === 'gone') void report();
}, 5);

async function report() {
  clearInterval(looking);
  const released = await lease.release();
  process.send({ log, reason: lease.lost.reason, released, faults });
  await holdfast.close();
  await quit();
  process.disconnect();
}
