/** One process of a shop. It makes sales at their planned times, or as fast as it can. */
import { recordUnhandled } from '../../bounded.ts';
import { nowMs, sleepUntil } from '../../clock.ts';
import { messageOf } from '../../libraries/contender.ts';
import { assignment, serve } from '../../serve.ts';
import { SELLERS } from './sale.ts';
import type { Arrival } from './schedule.ts';

export interface Assignment {
  readonly port: number;
  readonly index: number;
  readonly contender: string;
}

export interface Job {
  readonly key: string;
  /** When to start, on the shared clock. All other times count from here. */
  readonly from: number;
  readonly waitMs: number;
  readonly workMs: number;
  /** Whether the work also stops when `waitMs` is over, as a request does whose client has left. */
  readonly hasDeadline?: boolean;
  readonly forMs: number;
  /** Without them, two callers in each process call in a closed loop. */
  readonly arrivals?: readonly Arrival[];
}

export interface Call {
  readonly at: number;
  /** When its work began. */
  readonly workAt: number;
  readonly endedAt: number;
  readonly isSold: boolean;
  /** A failure other than giving up. */
  readonly error?: string;
}

const { port, index, contender } = assignment<Assignment>();
const sell = await SELLERS[contender]?.(port);
if (sell === undefined) throw new Error(`unknown contender ${contender}`);
recordUnhandled();

serve(async ({ key, from, waitMs, workMs, hasDeadline, forMs, arrivals }: Job): Promise<Call[]> => {
  const elapsed = () => nowMs() - from;
  const calls: Call[] = [];
  const call = async (at: number) => {
    let workAt = at;
    const signal = hasDeadline ? AbortSignal.timeout(waitMs) : undefined;
    const onWork = () => {
      workAt = elapsed();
    };
    const outcome = await sell({ key, waitMs, workMs, signal, onWork }).then(
      (isSold) => ({ isSold }),
      (error: unknown) => ({ isSold: false, ...(!signal?.aborted && { error: messageOf(error) }) }),
    );
    calls.push({ at, workAt, endedAt: elapsed(), ...outcome });
  };
  const loop = async () => {
    await sleepUntil(from);
    while (elapsed() < forMs) await call(elapsed());
  };
  const running: Promise<void>[] = [];
  if (arrivals === undefined) running.push(loop(), loop());
  else
    for (const { at } of arrivals.filter(({ process }) => process === index)) {
      await sleepUntil(from + at);
      running.push(call(at));
    }
  await Promise.all(running);
  return calls;
});
