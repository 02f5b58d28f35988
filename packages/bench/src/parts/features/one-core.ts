/**
 * Keeps this process, and those that it starts, on one core. The CPU time of waking a process on another core
 * depends on what that core is doing, so it would vary with the machine's load.
 */
import { spawnSync } from 'node:child_process';

const taskset = (...args: string[]): string =>
  spawnSync('taskset', ['--all-tasks', '--cpu-list', '--pid', ...args, String(process.pid)], {
    encoding: 'utf8',
  }).stdout ?? '';

/** Does nothing without Linux's `taskset`. */
export function onOneCore(): Disposable {
  const [, allowed, last] = /: ([\d,-]*?(\d+))$/m.exec(taskset()) ?? [];
  if (allowed === undefined || last === undefined) return { [Symbol.dispose]: () => {} };
  taskset(last);
  return { [Symbol.dispose]: () => void taskset(allowed) };
}
