/** A closed-loop workload: workers in several processes contend for one lock or semaphore. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type RedisProcess, startWorker, type Worker } from '@holdfast/testkit';
import { nowMs } from '../clock.ts';
import { type Contender, messageOf, originalId } from '../libraries/contender.ts';
import { serverUsage, usageBetween } from '../server-usage.ts';
import { sum } from '../stats.ts';
import { type Contended, summarize } from './summary.ts';
import type { Turn } from './turn.ts';

export interface ClosedLoop {
  readonly kind: 'lock' | 'semaphore' | 'quorum' | 'quorum-semaphore';
  readonly processes: number;
  /** In each process. */
  readonly workers: number;
  readonly holdMs: number;
  /**
   * The mean time for which a worker pauses before each turn. With it, pauses and holds are exponentially
   * distributed, so that many workers resemble callers who arrive independently.
   */
  readonly meanPauseMs?: number;
  /** Unmeasured time in which connections open, scripts load and V8 compiles. */
  readonly warmUpMs: number;
  /**
   * Gives each worker its own name while it warms up without holding. Contention at that pace leaves stray
   * votes on the nodes of a quorum, which can block a library until they expire.
   */
  readonly warmUpApart?: true;
  readonly runMs: number;
  readonly ttlMs: number;
  /** The semaphore's limit; 1 for a lock. */
  readonly limit: number;
  /** For `quorum-semaphore`: the permits that a worker takes, dealt out to the workers in turn. Default 1. */
  readonly weights?: readonly number[];
}

/** Handed to a worker when it starts. */
export interface Assignment extends ClosedLoop {
  readonly contender: string;
  readonly ports: readonly number[];
  readonly name: string;
  /** The number of this process, from 0. */
  readonly index: number;
}

export interface Finished {
  readonly type: 'done';
  readonly turns: readonly (readonly Turn[])[];
  readonly commands: number;
  readonly unhandled: readonly string[];
  /** The last error of `acquire` or `release`. */
  readonly lastFailure?: string;
}

export interface ClosedLoopResult extends Contended {
  /** Per acquisition, sent to all servers together. */
  readonly commands: number;
  /** Per acquisition, in and out, of all servers together. */
  readonly bytes: number;
  /** Processor time per acquisition, of all servers together. */
  readonly serverUs: number;
  /** A remark about errors. */
  readonly word?: string;
}

/** The result, or the error. */
export type Outcome<T> = { readonly measured: T } | { readonly failed: string };

/** Resolves from both `src` and `dist`: workers always run the built code. */
const SCRIPT = new URL('../../dist/closed-loop/closed-loop-worker.js', import.meta.url);
const START_WITHIN_MS = 60_000;
/** How long the workers may take to report. */
const END_WITHIN_MS = 15_000;
let runs = 0;

/** @param ports where the workers reach the servers */
export async function runClosedLoop(
  { id }: Contender,
  servers: readonly RedisProcess[],
  workload: ClosedLoop,
  ports: readonly number[] = servers.map(({ port }) => port),
): Promise<Outcome<ClosedLoopResult>> {
  const name = `bench:loop:${id}:${++runs}`;
  const processes = Array.from({ length: workload.processes }, (_, index) => {
    const assignment: Assignment = { ...workload, contender: originalId(id), ports, name, index };
    return startWorker(SCRIPT, { env: { ASSIGNMENT: JSON.stringify(assignment) } });
  });
  try {
    return { measured: await run(processes, servers, workload) };
  } catch (error) {
    return { failed: messageOf(error) };
  } finally {
    await Promise.all(processes.map((one) => one.kill9()));
  }
}

async function run(
  processes: readonly Worker[],
  servers: readonly RedisProcess[],
  { warmUpMs, runMs, limit }: ClosedLoop,
): Promise<ClosedLoopResult> {
  await Promise.all(processes.map((one) => next(one, 'ready', START_WITHIN_MS)));
  const from = nowMs() + warmUpMs;
  const window = { from, until: from + runMs };
  for (const one of processes) one.send(window);
  await sleep(from - nowMs());
  const before = await serverUsage(servers);
  const finishing = Promise.all(
    processes.map((one) => next(one, 'done', warmUpMs + runMs + END_WITHIN_MS) as Promise<Finished>),
  );
  const [done, used] = await Promise.all([
    finishing,
    sleep(window.until - nowMs()).then(async () => usageBetween(before, await serverUsage(servers))),
  ]);
  const measured = summarize(
    done.flatMap(({ turns }) => turns),
    window,
    limit,
  );
  const word = remarkOf(done, measured);
  return {
    ...measured,
    commands: sum(done.map(({ commands }) => commands)) / measured.acquisitions,
    bytes: used.bytes / measured.acquisitions,
    serverUs: used.cpuUs / measured.acquisitions,
    ...(word && { word }),
  };
}

function remarkOf(done: readonly Finished[], { failures, failedReleases, violations }: Contended): string {
  const lost = sum(done.map(({ unhandled }) => unhandled.length));
  const last = done.find(({ lastFailure }) => lastFailure)?.lastFailure;
  const counts = [
    failures > 0 && `gave up ${failures} times`,
    failedReleases > 0 && `${failedReleases} releases failed`,
    violations > 0 && `${violations} OVERLAPS`,
    lost > 0 && `${lost} unhandled rejections`,
    last && (failures > 0 || failedReleases > 0) && `last: ${last.slice(0, 90)}`,
  ];
  return counts.filter(Boolean).join(', ');
}

export function next(worker: Worker, type: string, withinMs: number): Promise<unknown> {
  const isIt = (m: unknown) => typeof m === 'object' && m !== null && 'type' in m && m.type === type;
  return worker.waitFor(isIt, withinMs);
}
