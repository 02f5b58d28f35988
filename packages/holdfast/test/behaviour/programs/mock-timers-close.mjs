// Closes an instance whose function waits for the mock timers of node:test, which are enabled `before` or
// `after` the import. Prints the state of the lock after close(), and after the function has ended.
import { mock } from 'node:test';

const stopClock = () => mock.timers.enable({ apis: ['setTimeout', 'Date'] });
if (process.argv[2] === 'before') stopClock();
const { Holdfast, MemoryServer } = await import('../../../bundle/index.js');
if (process.argv[2] === 'after') stopClock();

const server = new MemoryServer();
const [holdfast, observer] = [Holdfast.inMemory({ server, cooldownMs: 0 }), Holdfast.inMemory({ server })];
const work = () => new Promise((resolve) => setTimeout(resolve, 1_000));
const working = holdfast
  .lock('job')
  .use(work)
  .catch(() => {});
await new Promise(setImmediate);
await holdfast.close();
const states = [(await observer.inspect('job')).state];
mock.timers.tick(1_000);
await working;
states.push((await observer.inspect('job')).state);
console.log(JSON.stringify(states));
