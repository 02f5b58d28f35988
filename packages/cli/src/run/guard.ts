/**
 * Terminates the command if `holdfast` is killed with SIGKILL. The guard is a small /bin/sh that reads a pipe
 * from this process. When the kernel closes the pipe, it sends SIGTERM and then SIGKILL to the command's
 * process group. It cannot help if `holdfast` is suspended or the machine freezes; a fencing token can.
 *
 * The guard also detects broadcast signals, such as those that systemd sends to a whole unit: nothing else
 * signals it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Reads the process group ID, and then requests until EOF: `hurry`, or a ping. The delay is a single sleep,
 * since many short ones would add up to more than the cooldown. A subshell ends it early, by terminating the
 * guard's own process group, once the command's has gone.
 */
const SCRIPT = `read -r group || exit 0
seconds=$1
while read -r request; do
  if [ "$request" = hurry ]; then seconds=0; else echo here; fi
done
kill -TERM -"$group" 2>/dev/null || exit 0
kill -CONT -"$group" 2>/dev/null
(while kill -0 -"$group" 2>/dev/null; do sleep 1; done; kill -TERM -$$) &
sleep "$seconds"
kill -KILL -"$group" 2>/dev/null
kill -TERM -$$`;

/** How long a broadcast signal may take to reach every process. */
const BROADCAST_MS = 50;
/** How much earlier than this process the guard may have received it. */
const EARLY_MS = 1_000;

export class Guard implements Disposable {
  #killAfterSeconds: number;
  readonly #failed: (error: Error) => void;
  #shell: ChildProcess;
  #group: number | undefined;
  /** When each signal last killed a guard, which is then respawned. `wasBroadcast` consumes the entry. */
  readonly #hits = new Map<NodeJS.Signals, number>();
  #done = false;

  /** @param failed called if there is no /bin/sh */
  constructor(killAfterSeconds: number, failed: (error: Error) => void) {
    this.#killAfterSeconds = killAfterSeconds;
    this.#failed = failed;
    this.#shell = this.#start();
  }

  /**
   * Sets the process group to terminate. The guard starts first, so only a SIGKILL between the spawn and this
   * call is missed.
   */
  watch(group: number): void {
    this.#group = group;
    this.#shell.stdin?.write(`${group}\n`);
  }

  /** Makes SIGKILL follow SIGTERM at once. After a lost lease, a new delay would outlast the cooldown. */
  skipDelay(): void {
    this.#killAfterSeconds = 0;
    this.#shell.stdin?.write('hurry\n');
  }

  /**
   * Whether the signal that this process just received was broadcast, and so has also reached the command.
   */
  async wasBroadcast(signal: NodeJS.Signals): Promise<boolean> {
    const shell = this.#shell;
    const since = performance.now() - EARLY_MS;
    await sleep(BROADCAST_MS);
    // Ping the guard: on a busy machine, its exit event may arrive late.
    if (shell.pid !== undefined && shell.exitCode === null && shell.signalCode === null) {
      shell.stdin?.write('?\n');
      await Promise.race([once(shell, 'exit'), shell.stdout && once(shell.stdout, 'data')]);
    }
    const hitAt = this.#hits.get(signal) ?? Number.NEGATIVE_INFINITY;
    this.#hits.delete(signal);
    return hitAt >= since;
  }

  /** Kills the guard before the pipe closes, so that it leaves the command alone. */
  [Symbol.dispose](): void {
    this.#done = true;
    this.#shell.kill('SIGKILL');
  }

  #start(): ChildProcess {
    const args = ['-c', SCRIPT, 'holdfast-guard', String(this.#killAfterSeconds)];
    // The guard must not inherit stdout, or a reader of our output would not see EOF until it exits.
    const shell = spawn('/bin/sh', args, { stdio: ['pipe', 'pipe', 'ignore'], detached: true, cwd: '/' });
    shell.on('error', this.#failed);
    shell.on('exit', (_, signal) => {
      if (signal === null || this.#done) return;
      this.#hits.set(signal, performance.now());
      this.#shell = this.#start();
      if (this.#group !== undefined) this.watch(this.#group);
    });
    shell.stdin?.on('error', () => {});
    shell.unref();
    return shell;
  }
}
