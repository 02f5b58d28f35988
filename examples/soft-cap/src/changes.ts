/* Changes the limit while all are working, and measures the effect. */
import { setTimeout as sleep } from 'node:timers/promises';
import { good, machineNow, ms } from '@holdfast/example-common';
import { eventually } from '@holdfast/testkit';
import type { SceneContext } from './context.ts';
import type { Phase } from './phase.ts';
import type { Change } from './result.ts';

/** The minimum time under each limit. */
const PHASE_MS = 1_800;

/** Generous enough for a very busy machine. */
const POLLING = { withinMs: 20_000, everyMs: 5 };

/** A phase's figures, final once the next phase starts. */
export type Measured = () => Change;

/** Has every worker pass this limit from its next call on. */
async function deploy({ members, reports }: SceneContext, limit: number): Promise<void> {
  const configured = members.map(({ name }) => reports.until('configured', name));
  for (const member of members) member.send({ do: 'configure', limit });
  await Promise.all(configured);
}

/** Starts the workers with the first limit in their code. */
export async function start(context: SceneContext, limit: number, work: () => void): Promise<Measured> {
  const phase = context.monitor.beginPhase(limit);
  await deploy(context, limit);
  const answeredAfterMs = machineNow() - phase.beganAt;
  context.monitor.setHolders([]);
  work();
  await begun(phase, limit);
  // Redis has no limit to show until the first call has stored one.
  context.timeline.watch().catch((error: Error) => context.reports.fail(error));
  await observe(phase, 0);
  return () => ({ ...figures(phase, 0), answeredAfterMs, servedAfterMs: null });
}

const RAISES = {
  code: (context: SceneContext, to: number) => ({
    cause: 'the deployment',
    apply: () => deploy(context, to),
  }),
  operator: ({ permits }: SceneContext, to: number) => ({
    cause: `calling setLimit(${to})`,
    apply: () => permits.setLimit(to),
  }),
  removal: ({ permits }: SceneContext) => ({
    cause: 'calling removeLimit()',
    apply: () => permits.removeLimit(),
  }),
};

export async function raise(
  context: SceneContext,
  from: number,
  to: number,
  by: keyof typeof RAISES,
): Promise<Measured> {
  const { monitor, output } = context;
  const phase = monitor.beginPhase(to);
  const { cause, apply } = RAISES[by](context, to);
  await apply();
  const answeredAfterMs = machineNow() - phase.beganAt;
  await recordHolders(context);
  const servedAfterMs = (await begun(phase, to - from)) - phase.beganAt;
  output.print(`   ${to - from} more queries began within ${good(ms(servedAfterMs))} of ${cause}.`);
  await observe(phase, from);
  return () => ({ ...figures(phase, from), answeredAfterMs, servedAfterMs });
}

/** Deploys another limit while the operator's limit, `kept`, is in force. */
export async function deployInVain(context: SceneContext, kept: number, deployed: number): Promise<Measured> {
  const phase = context.monitor.beginPhase(kept);
  await deploy(context, deployed);
  const answeredAfterMs = machineNow() - phase.beganAt;
  await recordHolders(context);
  await observe(phase, kept);
  return () => ({ ...figures(phase, kept), answeredAfterMs, servedAfterMs: null });
}

export async function lower(context: SceneContext, from: number, to: number): Promise<Measured> {
  const { monitor, permits, output } = context;
  const phase = monitor.beginPhase(to);
  await permits.setLimit(to);
  const answeredAfterMs = machineNow() - phase.beganAt;
  const waiting = await recordHolders(context);
  output.print(`   ${phase.holders} hold a permit and keep it; ${waiting} wait, and nobody is admitted.`);
  await eventually(() => phase.admittedAt, { ...POLLING, what: 'the next one to be admitted' });
  const { endedBefore, holders } = phase;
  const { admittedAfterMs } = figures(phase, from);
  output.print(
    `   The next waiter was admitted after ${good(ms(admittedAfterMs ?? 0))}, when ${endedBefore} of the ${holders} had ended.`,
  );
  await observe(phase, from);
  return () => ({ ...figures(phase, from), answeredAfterMs, servedAfterMs: null });
}

/**
 * Lets the workers run until the database has seen the new limit take effect, which a stall can delay beyond
 * `PHASE_MS`.
 */
async function observe(phase: Phase, from: number): Promise<void> {
  await sleep(PHASE_MS);
  const isInEffect = () => phase.maxAfterReached > (phase.limit > from ? from : 0);
  await eventually(isInEffect, { ...POLLING, what: `the limit of ${phase.limit} to take effect` });
}

/** @returns when that many queries had begun */
function begun({ begins }: Phase, count: number): Promise<number> {
  return eventually(() => begins[count - 1], { ...POLLING, what: `${count} queries to begin` });
}

/** Records the current holders. @returns the queue length */
async function recordHolders({ permits, monitor }: SceneContext): Promise<number> {
  const { leases, queueLength } = await permits.inspect();
  monitor.setHolders(leases.map(({ fencingToken }) => fencingToken));
  return queueLength;
}

function figures(phase: Phase, from: number) {
  const { limit: to, holders, endedBefore, max, maxAfterReached, tooMany, beganAt } = phase;
  const after = (at: number | undefined) => (at === undefined ? null : at - beganAt);
  const admittedAfterMs = after(phase.admittedAt);
  const reachedAfterMs = after(phase.reachedAt);
  return { from, to, holders, endedBefore, admittedAfterMs, reachedAfterMs, max, maxAfterReached, tooMany };
}
