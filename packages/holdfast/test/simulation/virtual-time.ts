/**
 * Virtual time, which jumps to the next due event when nothing else can run. Timers belong to the process
 * that created them. A paused process handles its events on resuming, in event loop order: timers, then I/O,
 * then the rest.
 */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

export interface Owner {
  pausedUntil: number;
  isDead: boolean;
}

const PHASES = { timer: 0, arrival: 1, check: 2 } as const;

interface Due {
  at: number;
  readonly phase: number;
  readonly number: number;
  readonly owner: Owner | undefined;
  readonly run: () => void;
  isOff: boolean;
}

type Callback = (...args: unknown[]) => void;

/** Shared by all runs, because every instance ever created adds a cost to each promise. */
const running = new AsyncLocalStorage<Owner>();

const real = { setTimeout, clearTimeout, setImmediate, clearImmediate };

export class VirtualTime {
  /** ms */
  now = 0;
  private readonly dues: Due[] = [];
  private readonly ofTheDead: Due[] = [];
  private made = 0;

  at(at: number, phase: keyof typeof PHASES, owner: Owner | undefined, run: () => void): Due {
    const due = { at, phase: PHASES[phase], number: ++this.made, owner, run, isOff: false };
    this.put(due);
    return due;
  }

  /** Runs code in that process, which then owns its timers. */
  as<T>(owner: Owner, run: () => T): T {
    return running.run(owner, run);
  }

  /** Runs until `isOver`, or until no events remain. */
  async run(isOver: () => boolean, afterStep?: () => void): Promise<void> {
    while (!isOver()) {
      const due = this.take();
      if (due === undefined) return;
      const { owner } = due;
      if (due.isOff) continue;
      if (owner?.isDead) {
        this.ofTheDead.push(due);
        continue;
      }
      if (owner !== undefined && owner.pausedUntil > due.at) {
        due.at = owner.pausedUntil;
        this.put(due);
        continue;
      }
      this.now = Math.max(this.now, due.at);
      if (owner === undefined) due.run();
      else this.as(owner, due.run);
      // Flushes the resulting microtasks and ticks.
      await new Promise((resolve) => real.setImmediate(resolve));
      afterStep?.();
    }
  }

  /** Resumes killed processes as if they had only been paused. */
  revive(owners: readonly Owner[]): void {
    for (const owner of owners) owner.isDead = false;
    for (const due of this.ofTheDead.splice(0)) this.put(due);
  }

  /**
   * Installs virtual timers and clocks for simulated processes. Returns a function that restores the real
   * ones.
   */
  install(): () => void {
    const later = (phase: keyof typeof PHASES, run: Callback, ms: number, args: unknown[]) => {
      const owner = running.getStore();
      return owner && new VirtualTimer(this.at(this.now + ms, phase, owner, () => run(...args)));
    };
    const fakes = {
      setTimeout: (run: Callback, ms = 0, ...args: unknown[]) =>
        later('timer', run, Math.max(1, ms), args) ?? real.setTimeout(run, ms, ...args),
      clearTimeout: (timer: unknown) =>
        timer instanceof VirtualTimer ? timer.clear() : real.clearTimeout(timer as NodeJS.Timeout),
      setImmediate: (run: Callback, ...args: unknown[]) =>
        later('check', run, 0, args) ?? real.setImmediate(run, ...args),
    };
    Object.assign(globalThis, fakes);
    // Background work leaves its caller's async context, but stays in its simulated process.
    const { runInAsyncScope } = AsyncResource.prototype;
    AsyncResource.prototype.runInAsyncScope = function (work, self, ...args) {
      const bound = () => Reflect.apply(work, self, args);
      return running.getStore() === undefined ? runInAsyncScope.call(this, bound) : bound();
    };
    Object.defineProperty(performance, 'now', { value: () => this.now, configurable: true });
    return () => {
      Object.assign(globalThis, real);
      Object.assign(AsyncResource.prototype, { runInAsyncScope });
      Reflect.deleteProperty(performance, 'now');
    };
  }

  /** The events form a binary heap, since a congested process has a great many timers. */
  private put(due: Due): void {
    const { dues } = this;
    let at = dues.length;
    for (let parent = (at - 1) >> 1; at > 0 && isBefore(due, dues[parent] as Due); parent = (at - 1) >> 1) {
      dues[at] = dues[parent] as Due;
      at = parent;
    }
    dues[at] = due;
  }

  private take(): Due | undefined {
    const { dues } = this;
    const [first] = dues;
    const last = dues.pop();
    if (last === undefined || last === first) return first;
    let at = 0;
    for (let child = 1; child < dues.length; child = 2 * at + 1) {
      if (child + 1 < dues.length && isBefore(dues[child + 1] as Due, dues[child] as Due)) child++;
      if (!isBefore(dues[child] as Due, last)) break;
      dues[at] = dues[child] as Due;
      at = child;
    }
    dues[at] = last;
    return first;
  }
}

const isBefore = (a: Due, b: Due): boolean => (a.at - b.at || a.phase - b.phase || a.number - b.number) < 0;

class VirtualTimer {
  constructor(private readonly due: Due) {}

  clear(): void {
    this.due.isOff = true;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}
