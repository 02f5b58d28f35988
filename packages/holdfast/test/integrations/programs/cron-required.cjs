/** A CommonJS program that stops its task during the random delay. Its drain ends only once the run has. */
const { Holdfast } = require('holdfast');
const { runCoordinator } = require('holdfast/node-cron');
const cron = require('node-cron');

const holdfast = Holdfast.inMemory();
const task = cron.schedule('* * * * * *', () => {}, {
  name: 'delayed',
  distributed: true,
  maxRandomDelay: 2e9,
  runCoordinator: runCoordinator(holdfast, { noOverlap: true }),
});
task.once('execution:started', () =>
  setImmediate(async () => {
    task.stop();
    await holdfast.close({ drainMs: 600_000 });
    console.log('drained');
  }),
);
