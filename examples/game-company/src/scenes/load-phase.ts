import { accountHeader, accountRow } from '../account-row.ts';
import { judge } from '../judge.ts';
import type { Ledger } from '../ledger.ts';
import type { Tally } from '../protocol.ts';
import type { CallStats } from '../result.ts';
import type { WorkerProcess } from '../worker-process.ts';
import type { SceneContext } from './context.ts';

/** A period of load, from construction until `end()`. */
export class LoadPhase {
  readonly ledger: Ledger;
  private readonly startedAt = performance.now();

  constructor(
    private readonly context: SceneContext,
    guarded: boolean,
  ) {
    this.ledger = context.marketplace.resetLedger();
    for (const process of context.processes) process.work(guarded);
    context.screen.watch(() => [accountHeader(), accountRow('calls now', this.ledger.openNow)]);
  }

  /** Drains these processes, then reads the counters. */
  async end(processes: readonly WorkerProcess[]): Promise<{ stats: CallStats; tallies: Tally[] }> {
    const { screen } = this.context;
    const tallies = await Promise.all(processes.map((process) => process.rest()));
    const stats = judge(this.ledger, performance.now() - this.startedAt);
    screen.endWatch();
    screen.print(accountHeader(), accountRow('most at once', stats.mostAtOnce));
    return { stats, tallies };
  }
}
