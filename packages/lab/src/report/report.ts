/** The result of a run as plain data. The JSON document, the text and the page are made from it. */
import type { Exploration, Line, Scenario } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';

export interface RunReport {
  /** For example "Redis 7.0.15". */
  readonly server: string;
  readonly node: string;
  /** When the run ended, as an ISO date and time. */
  readonly at: string;
  readonly seed: number;
  readonly maxOrders: number;
  readonly tookMs: number;
  readonly steps: readonly StepReport[];
}

export interface StepReport {
  readonly id: string;
  readonly name: string;
  readonly about: string;
  readonly scenarios: readonly ScenarioReport[];
}

export interface ScenarioReport extends Pick<Scenario, 'name' | 'about' | 'expects'> {
  readonly asExpected: boolean;
  /** The actors in their order, and by how many ms the clock of each is ahead. */
  readonly actors: readonly { readonly name: string; readonly clockAheadMs: number }[];
  /** How many actors may work at the same time. */
  readonly limit: number;
  /** True if it followed a script once, so that there are no interleavings to count. */
  readonly scripted: boolean;
  /** Why it was not run. */
  readonly skipped?: string;
  readonly orders: number;
  readonly bad: number;
  /** Whether all interleavings were run. */
  readonly complete: boolean;
  /** The fraction of all interleavings that ran; an estimate if sampled. */
  readonly share: number;
  readonly tookMs: number;
  /** The shortest interleaving with a bug, or the trace of a script. */
  readonly shown?: Trace;
}

export interface Trace {
  /** What went wrong, in one sentence; `undefined` = nothing did. */
  readonly why: string | undefined;
  readonly lines: readonly Line[];
  /**
   * The index of the line at which it went wrong. Default: the first line at which the limit is exceeded, or
   * else the last line.
   */
  readonly moment?: number;
}

export function scenarioReport({
  scenario,
  shortest,
  skipped,
  ...counts
}: Exploration & Skipped): ScenarioReport {
  const { name, about, expects, limit = 1, clockAheadMs = {} } = scenario;
  const actors = Object.keys(scenario.actors).map((actor) => ({
    name: actor,
    clockAheadMs: clockAheadMs[actor] ?? 0,
  }));
  return {
    ...{ name, about, expects, actors, limit, scripted: false },
    asExpected: skipped !== undefined || counts.bad > 0 === (expects === 'bug'),
    ...(skipped !== undefined && { skipped }),
    ...counts,
    ...(shortest && { shown: shortest }),
  };
}

interface Skipped {
  readonly skipped?: string;
}

/** A run that follows a script, on its own servers and processes. */
interface Script extends Pick<Scenario, 'name' | 'about' | 'expects'> {
  readonly actors: readonly string[];
  readonly run: () => Promise<Trace>;
  readonly whyUnavailable?: () => Promise<string | undefined>;
}

/** A step that may also have runs that follow a script. */
export interface LabStep extends Step {
  readonly scripts?: readonly Script[];
}

/** Runs a script if this machine can, and reports its trace. */
export async function scriptReport(script: Script): Promise<ScenarioReport> {
  const { name, about, expects } = script;
  const actors = script.actors.map((actor) => ({ name: actor, clockAheadMs: 0 }));
  const described = { name, about, expects, actors, limit: 1, scripted: true };
  const skipped = await script.whyUnavailable?.();
  if (skipped !== undefined) {
    const nothing = { orders: 0, bad: 0, complete: false, share: 0, tookMs: 0 };
    return { ...described, asExpected: true, skipped, ...nothing };
  }
  const startedAt = performance.now();
  const shown = await script.run();
  const bad = shown.why === undefined ? 0 : 1;
  return {
    ...described,
    asExpected: bad > 0 === (expects === 'bug'),
    ...{ orders: 1, bad, complete: true, share: 1, tookMs: performance.now() - startedAt },
    shown,
  };
}

export function stepReport({ id, name, about }: Step, scenarios: readonly ScenarioReport[]): StepReport {
  return { id, name, about, scenarios };
}

/** One sentence for each scenario that did not end as expected. */
export function unexpected(steps: readonly StepReport[]): string[] {
  return steps.flatMap(({ id, scenarios }) =>
    scenarios
      .filter(({ asExpected }) => !asExpected)
      .map(({ name, expects }) => {
        const missing = 'the expected bug was not found';
        const what = expects === 'bug' ? missing : 'an unexpected bug was found';
        return `Not as expected: step ${id}, “${name}”: ${what}.`;
      }),
  );
}
