/** Every test file loads this through `setup.ts`, so it imports little. */
import { descendantsOf } from '../../../testkit/src/process-table.ts';

export const running = new Set<number>();

/** Kills the programs that are still running, with their commands. */
export function killLeftovers(): void {
  for (const root of running) {
    for (const pid of [root, ...descendantsOf(root).map((child) => child.pid)]) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has exited since it was listed.
      }
    }
  }
}
