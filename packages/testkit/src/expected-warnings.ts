/**
 * A setup file that hides the process warnings which a running test expects. Any other warning is printed,
 * after the name of its test file. Neither a missing nor an unexpected warning fails a test, because both
 * can be the work of a busy machine.
 */
import { beforeAll, beforeEach, expect, type RunnerTestCase } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    /** The warnings that a test or suite provokes: their codes, or the names of those without a code. */
    warnings?: readonly string[];
  }
}

/** A warning cannot be traced to one of several concurrent tests, so any of them may expect it. */
const running = new Set<Readonly<RunnerTestCase>>();
/** The listener with which Node prints warnings. A test's own listeners still get every warning. */
const printers = process.listeners('warning');
/** The real function, in case a test fakes it. */
const { nextTick } = process;

function printIfUnexpected(warning: Error & { code?: string }): void {
  const tests = [...running];
  if (tests.some(({ meta }) => meta.warnings?.includes(warning.code ?? warning.name))) return;
  const names = tests.map(({ name }) => name).join(' | ') || 'outside a test';
  process.stderr.write(`Unexpected warning in ${expect.getState().testPath} > ${names}\n`);
  for (const print of printers) print(warning);
}

beforeAll(() => {
  for (const print of printers) process.off('warning', print);
  process.on('warning', printIfUnexpected);
  return () => {
    process.off('warning', printIfUnexpected);
    for (const print of printers) process.on('warning', print);
  };
});

beforeEach(({ task, onTestFinished }) => {
  running.add(task);
  onTestFinished(async () => {
    // Node emits a warning in the next tick.
    await new Promise((resolve) => nextTick(resolve));
    running.delete(task);
  });
});
