/**
 * Runs background work outside the async context of the caller that happens to start it. Otherwise a shared
 * timer or connection would keep that request's data in memory, and tracing would attribute other callers'
 * commands to it.
 */
import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import { HAS_ROOT_CONTEXT, HAS_TIMER_OBJECTS } from './runtime.ts';

/** A captured async context. It keeps nothing open, which Jest's `--detectOpenHandles` asks with `hasRef`. */
export class Scope extends AsyncResource {
  hasRef(): boolean {
    return false;
  }
}

/**
 * The context in which Holdfast was loaded. Node has no API for an empty one. Unlike `AsyncLocalStorage`,
 * this enables no hooks.
 */
const root = new Scope('Holdfast');

export function inRootContext<T>(work: () => T): T {
  return HAS_ROOT_CONTEXT ? root.runInAsyncScope(work) : work();
}

/** `setTimeout` in the root context. */
export function backgroundTimeout(callback: () => void, ms: number): NodeJS.Timeout {
  if (!HAS_TIMER_OBJECTS) return timers.setTimeout(callback, ms);
  return inRootContext(() => setTimeout(callback, ms));
}
