/** Runs for which node-cron never calls `onComplete`, and those that only look like it. */
import { type ChildProcess, execFile } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import cron, { type ScheduledTask, type TaskFn, type TaskOptions } from 'node-cron';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { runCoordinator } from '../../src/integrations/node-cron/index.ts';
import { fresh } from '../suites/backend.ts';

const CHILD = join(import.meta.dirname, 'programs/cron-job.mjs');
/** A random delay that outlasts the test. */
const DELAYED = { maxRandomDelay: 2e9 };
const logger = { info() {}, warn() {}, error() {}, debug() {} };

type TaskEvent = Parameters<ScheduledTask['once']>[0];

const next = (task: ScheduledTask, event: TaskEvent) => new Promise((resolve) => task.once(event, resolve));
const childOf = (task: ScheduledTask) => Reflect.get(task, 'forkProcess') as ChildProcess;

/** One process, whose tasks all have the same name. */
function replica() {
  const holdfast = Holdfast.inMemory();
  const name = fresh('task');
  const coordinator = runCoordinator(holdfast, { noOverlap: true });
  const tasks: ScheduledTask[] = [];
  const isHeld = async () => (await holdfast.inspect(`${name}:running`)).state === 'held';
  return {
    coordinator,
    schedule(job: TaskFn | string, options: TaskOptions = {}, when = '* * * * * *') {
      const patient = { distributedLease: 600_000, startTimeout: 50_000 };
      const settings = { name, logger, distributed: true, runCoordinator: coordinator, ...patient };
      tasks.push(cron.schedule(when, job, { ...settings, ...options }));
      return tasks.at(-1) as ScheduledTask;
    },
    isHeld,
    async expectHeld() {
      for (let turn = 0; turn < 10; turn++) await setImmediate();
      expect(await isHeld()).toBe(true);
    },
    freed: () => eventually(async () => !(await isHeld())),
    async [Symbol.asyncDispose]() {
      for (const task of tasks) {
        if (childOf(task) === undefined) await task.destroy();
        else childOf(task).kill('SIGKILL');
      }
      await holdfast.close();
    },
  };
}

describe.concurrent('the lock is freed', () => {
  test.each<[string, (child: ChildProcess) => unknown]>([
    ['is killed', (child) => child.kill('SIGKILL')],
    ['gets SIGTERM', (child) => child.kill('SIGTERM')],
    ['exits with 0', (child) => child.send({ exitWith: 0 })],
  ])('when the child %s', async (_, end) => {
    await using one = replica();
    const task = one.schedule(CHILD);
    await next(task, 'execution:started');
    await one.expectHeld();
    end(childOf(task));
    await one.freed();
  });

  test.each([
    ['an inline task', 'stop', () => {}],
    ['an inline task', 'destroy', () => {}],
    ['a background task', 'stop', CHILD],
  ] as const)('when %s gets %s() during its random delay', async (_, method, job) => {
    await using one = replica();
    const task = one.schedule(job, DELAYED);
    await next(task, 'execution:started');
    await one.expectHeld();
    await task[method]();
    await one.freed();
  });

  test('when the task is restarted at once, so that it runs again', async () => {
    await using one = replica();
    const task = one.schedule(() => {}, DELAYED);
    await next(task, 'execution:started');
    await one.expectHeld();
    task.stop();
    task.start();
    await next(task, 'execution:started');
    await one.expectHeld();
  });

  test('when the stopped task has finished a call of execute()', async () => {
    await using one = replica();
    const finished = Promise.withResolvers<void>();
    const task = one.schedule(() => finished.promise, DELAYED);
    await next(task, 'execution:started');
    void task.execute();
    await one.expectHeld();
    task.stop();
    finished.resolve();
    await one.freed();
  });

  test.for<[string, (task: ScheduledTask) => unknown]>([
    ['dies', (task) => childOf(task).kill('SIGKILL') && next(task, 'task:failed')],
    ['stops waiting', (task) => next(task, 'execution:skipped')],
  ])('when the child %s before it has the answer', { tags: ['extended'] }, async ([, end]) => {
    await using one = replica();
    const elected = Promise.withResolvers<void>();
    const shouldRun = (key: string, ttlMs: number) => {
      void Promise.resolve(one.coordinator.shouldRun(key, ttlMs)).then(() => elected.resolve());
      return new Promise<boolean>(() => {});
    };
    const task = one.schedule(CHILD, { runCoordinator: { ...one.coordinator, shouldRun }, noOverlap: true });
    await elected.promise;
    await one.expectHeld();
    await end(task);
    await one.freed();
  });

  test('although the name has other tasks, which have skipped the run or have another schedule', async () => {
    await using one = replica();
    one.schedule(() => {}, {}, '0 0 29 2 *');
    const rivals = [1, 2].map(() => one.schedule(() => {}, DELAYED));
    const winner = await Promise.race(rivals.map((task) => next(task, 'execution:started').then(() => task)));
    await one.expectHeld();
    for (const task of rivals) if (task !== winner) task.stop();
    await one.expectHeld();
    winner.stop();
    await one.freed();
  });

  test('in a program that loads node-cron with require', async () => {
    const program = join(import.meta.dirname, 'programs/cron-required.cjs');
    const { stdout } = await promisify(execFile)(process.execPath, [program], { timeout: 50_000 });
    expect(stdout).toBe('drained\n');
  });
});

describe.concurrent('the lock is kept', () => {
  const forever = () => new Promise(() => {});

  test.each([
    ['an inline', forever],
    ['a background', CHILD],
  ])('while the job of %s task that was stopped is running', async (_, job) => {
    await using one = replica();
    const task = one.schedule(job);
    await next(task, 'execution:started');
    await one.expectHeld();
    await task.stop();
    await one.expectHeld();
  });

  test('if a call of execute() fails during the random delay', async () => {
    await using one = replica();
    const task = one.schedule(() => Promise.reject(new Error('by hand')), DELAYED);
    await next(task, 'execution:started');
    await expect(task.execute()).rejects.toThrow('by hand');
    await one.expectHeld();
  });

  test('if the task is stopped before its random delay, which then takes place all the same', async () => {
    await using one = replica();
    const task = one.schedule(forever, { ...DELAYED, unref: true });
    task.on('execution:started', () => Promise.resolve().then(() => task.stop()));
    await next(task, 'task:stopped');
    await one.expectHeld();
  });

  test('if the child of an idle task with the same name dies', async () => {
    await using one = replica();
    await next(one.schedule(forever), 'execution:started');
    const idle = one.schedule(CHILD);
    await next(idle, 'execution:skipped');
    const child = childOf(idle);
    child.kill('SIGKILL');
    await once(child, 'exit');
    await one.expectHeld();
  });
});
