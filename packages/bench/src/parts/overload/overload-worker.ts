/** One process of a shop. It makes sales at their planned times, or as fast as it can. */
import { recordUnhandled } from '../../bounded.ts';
import { nowMs, sleepUntil } from '../../clock.ts';
import { messageOf } from '../../libraries/contender.ts';
import type { Arrival } from './schedule.ts';
import { assignment, serve } from '../../serve.ts';
import { SELLERS } from './sale.ts';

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
  readonly load:
    | { readonly arrivals: readonly Arrival[] }
    | { readonly loops: number; readonly forMs: number };
}

export interface Call {
  readonly at: number;
  /** When its work began for the last time. */
  readonly workAt: number;
  readonly endedAt: number;
  /** How often its work began. */
  readonly runs: number;
  readonly isSold: boolean;
  /** A failure other than giving up. */
  readonly error?: string;
}

const { port, index, contender } = assignment<Assignment>();
const sell = await SELLERS[contender]?.(port);
if (sell === undefined) throw new Error(`unknown contender ${contender}`);
recordUnhandled();

serve(async ({ key, from, waitMs, load }: Job): Promise<Call[]> => {
  const elapsed = () => nowMs() - from;
  const calls: Call[] = [];
  const call = async (at: number) => {
    let [runs, workAt] = [0, at];
    const onWork = () => {
      runs++;
      workAt = elapsed();
    };
    const outcome = await sell({ key, waitMs, onWork }).then(
      (isSold) => ({ isSold }),
      (error: unknown) => ({ isSold: false, error: messageOf(error) }),
    );
    calls.push({ at, workAt, endedAt: elapsed(), runs, ...outcome });
  };
  const loop = async (forMs: number) => {
    await sleepUntil(from);
    while (elapsed() < forMs) await call(elapsed());
  };
  const running: Promise<void>[] = [];
  if ('loops' in load) running.push(...Array.from({ length: load.loops }, () => loop(load.forMs)));
  else
    for (const { at } of load.arrivals.filter(({ process }) => process === index)) {
      await sleepUntil(from + at);
      running.push(call(at));
    }
  await Promise.all(running);
  return calls;
});
