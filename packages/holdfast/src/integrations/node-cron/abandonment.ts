/**
 * Notices a run that node-cron has abandoned: it has asked the coordinator, and will never call `onComplete`.
 * That happens if
 * - the child process of a background task dies or exits
 * - that child has stopped waiting for the coordinator's answer, and skips the run
 * - the task is stopped during its random delay
 *
 * node-cron tells a coordinator only the task's name, which several tasks may share. So each task that may
 * have asked is watched, and the run counts as abandoned only once none of them can be running it.
 */
import type { ChildProcess } from 'node:child_process';
import { createRequire } from 'node:module';
import type { ScheduledTask } from 'node-cron';
import * as cron from 'node-cron';

/** `forkProcess` is undocumented, but node-cron emits no event if the child exits with 0 or by SIGTERM. */
type Task = ScheduledTask & { readonly forkProcess?: ChildProcess };

/** One scheduled time of one task. */
interface Tick {
  readonly time: number;
  readonly child: ChildProcess | undefined;
  /** `started` includes the random delay. Only a stop in that phase cancels the delay. */
  phase: 'asking' | 'started' | 'stopped';
  /** Says that the task is not running this tick, and never will. */
  ruleOut(): void;
}

export interface Watch extends Disposable {
  /** Never resolves if no task is found. */
  readonly abandoned: Promise<unknown>;
}

/** The ticks that are being watched. A task or child gets its listeners once, however many runs overlap. */
const ticksOfTask = new WeakMap<Task, Set<Tick>>();
const watchedChildren = new WeakSet<ChildProcess>();
/** A program that loads node-cron with `require` has another copy of it, with its own tasks. */
const copies: readonly Pick<typeof cron, 'getTasks'>[] = [cron, ...requiredCopy()];

/** Call this as soon as node-cron has asked, since the run may be abandoned before it has the answer. */
export function watchRun(name: string, scheduledAt: Date): Watch {
  const stack = new DisposableStack();
  const tasks = new Set(copies.flatMap((copy): Task[] => [...copy.getTasks().values()]));
  const ruledOut = [...tasks]
    .filter((task) => task.name === name && mayHaveAsked(task, scheduledAt))
    .map((task) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      const ticks = ticksOfTask.getOrInsertComputed(task, listenToTask);
      const child = task.forkProcess;
      const tick: Tick = { time: scheduledAt.getTime(), child, phase: 'asking', ruleOut: resolve };
      if (child !== undefined) listenToChild(child, ticks);
      ticks.add(tick);
      stack.defer(() => void ticks.delete(tick));
      return promise;
    });
  return Object.assign(stack, {
    abandoned: ruledOut.length > 0 ? Promise.all(ruledOut) : new Promise(() => {}),
  });
}

function mayHaveAsked(task: Task, scheduledAt: Date): boolean {
  if (task.getStatus() === 'stopped' || task.forkProcess?.connected === false) return false;
  return !Number.isNaN(scheduledAt.getTime()) && task.match(scheduledAt);
}

function listenToTask(task: Task): Set<Tick> {
  const ticks = new Set<Tick>();
  const at = (date: Date) => ticks.values().filter(({ time }) => time === date.getTime());
  // A stop does not end a job that has begun. `isExecuting` is new in 4.7; before, a stop may cancel nothing.
  const ruleOutStopped = () => {
    if (task.isExecuting?.() !== false) return;
    for (const tick of ticks) if (tick.phase === 'stopped') tick.ruleOut();
  };
  task.on('execution:skipped', ({ date }) => {
    for (const tick of at(date)) tick.ruleOut();
  });
  task.on('execution:started', async ({ date, execution }) => {
    // The delay begins one microtask later, so a stop by another listener of this event does not cancel it.
    await undefined;
    if (execution?.reason === 'scheduled') for (const tick of at(date)) tick.phase = 'started';
  });
  task.on('task:stopped', (context) => {
    // Without a context, node-cron has given up on a child that does not respond, and may still be working.
    if (context === undefined) return;
    for (const tick of ticks) if (tick.phase === 'started') tick.phase = 'stopped';
    ruleOutStopped();
  });
  task.on('execution:finished', ruleOutStopped);
  task.on('execution:failed', ruleOutStopped);
  return ticks;
}

function listenToChild(child: ChildProcess, ticks: ReadonlySet<Tick>): void {
  if (watchedChildren.has(child)) return;
  watchedChildren.add(child);
  child.once('exit', () => {
    for (const tick of ticks) if (tick.child === child) tick.ruleOut();
  });
}

function requiredCopy(): (typeof cron)[] {
  try {
    return [createRequire(import.meta.url)('node-cron')];
  } catch {
    // A bundler has included node-cron.
    return [];
  }
}
