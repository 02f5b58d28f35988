/** One side of one case. */
import { cpuUs } from '../../clock.ts';
import { assignment, serve } from '../../serve.ts';
import type { Call, Setup, Spent, Workload } from './case.ts';
import { CASES } from './cases/index.ts';
import { MANY_HELD } from './cases/many-held.ts';
import { times } from './sides.ts';

export interface Assignment extends Setup {
  readonly name: string;
  readonly role: 'ours' | 'theirs' | 'seed';
}

export type Job = { readonly step: 'before' | 'after' } | { readonly step: 'run'; readonly calls: number };

/** Every caller makes the same number of calls, so that an unfair lock has to serve them all. */
function loopOf(call: Call, callers: number): Workload {
  return {
    async run(calls) {
      const each = Math.ceil(calls / callers);
      const caller = async (): Promise<void> => {
        for (let i = 0; i < each; i++) await call();
      };
      await Promise.all(times(callers, caller));
      return { calls: each * callers };
    },
  };
}

function serveRounds(workload: Workload): void {
  serve(async (job: Job): Promise<Spent | undefined> => {
    if (job.step !== 'run') return void (await workload[job.step]?.());
    const before = cpuUs();
    const own = await workload.run(job.calls);
    return { calls: job.calls, clientUs: cpuUs() - before, ...own };
  });
}

const { name, role, ...setup } = assignment<Assignment>();
const chosen = [...CASES, ...MANY_HELD].find((one) => one.name === name);
if (chosen === undefined) throw new Error(`unknown case ${name}`);
if (role === 'seed') serve(async () => void (await chosen.seed?.(setup)));
else {
  const side = await chosen[role](setup);
  serveRounds(typeof side === 'function' ? loopOf(side, setup.callers) : side);
}
