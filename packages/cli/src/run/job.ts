/**
 * A command and the processes that it has started. They share its session, even if a step such as timeout(1)
 * makes its own process group. Without /proc, only the command's process group can be found.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { processesOf, statusOf } from './processes.ts';

const POLL_MS = 20;
/** How long to wait after SIGKILL. Only uninterruptible sleep delays the exit. */
const KILL_TIMEOUT_MS = 2_000;

export class Job {
  /** The command's pid, which is also the ID of its session and of its process group. */
  readonly #id: number;
  #runningPid: number | undefined;
  #isTerminating = false;
  #wasKilled = false;

  constructor(id: number) {
    this.#id = id;
  }

  /** A process that was running at the last check. While it is, there is no need to read all of /proc. */
  get runningPid(): number | undefined {
    return this.#runningPid;
  }

  get isTerminating(): boolean {
    return this.#isTerminating;
  }

  signal(signal: NodeJS.Signals): void {
    kill(-this.#id, signal);
    for (const group of new Set(processesOf(this.#id).map(({ group }) => group)))
      if (group !== this.#id) kill(-group, signal);
  }

  /** Sends SIGTERM, and SIGKILL after `killAfterMs`. Resolves when the job has ended, or has survived both. */
  async terminate(killAfterMs: number): Promise<void> {
    // Many programs treat a second SIGTERM as "quit now".
    if (!this.#isTerminating) this.signal('SIGTERM');
    this.#isTerminating = true;
    this.signal('SIGCONT'); // a stopped process would not handle SIGTERM
    if (await this.waitForEnd(killAfterMs)) return;
    this.signal('SIGKILL');
    await this.waitForEnd(KILL_TIMEOUT_MS);
    this.#wasKilled = true;
  }

  /** Resolves with whether all processes have exited in time. */
  async waitForEnd(withinMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    const until = performance.now() + withinMs;
    while (this.#isRunning()) {
      if (performance.now() >= until) return false;
      await sleep(POLL_MS);
    }
    return true;
  }

  #isRunning(): boolean {
    const known = this.#runningPid === undefined ? undefined : statusOf(this.#runningPid);
    if (known?.session === this.#id && !known.isZombie) return true;
    const visible = processesOf(this.#id);
    this.#runningPid = visible.find(({ isZombie }) => !isZombie)?.pid;
    if (this.#runningPid !== undefined) return true;
    if (visible.some(({ group }) => group === this.#id)) return false;
    // /proc may be missing, or hide other users. kill(2) also counts zombies, which are all that SIGKILL leaves.
    const outcome = kill(-this.#id, 0);
    return outcome === 'denied' || (outcome === 'sent' && !this.#wasKilled);
  }
}

/** `denied`: the process exists, but now runs as another user. */
export function kill(pid: number, signal: NodeJS.Signals | 0): 'sent' | 'denied' | 'gone' {
  try {
    process.kill(pid, signal);
    return 'sent';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM' ? 'denied' : 'gone';
  }
}
