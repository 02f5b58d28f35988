/** One run: worker processes contend for locks while faults are injected. Then the histories are checked. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readHistory } from '@holdfast/testkit';
import { type Evidence, evidenceOf } from '../check/evidence.ts';
import { type Verdict, verdictOn } from '../check/verdict.ts';
import type { Violation } from '../check/violation.ts';
import type { Arena, Fault } from '../faults/fault.ts';
import { faults as allFaults, type FaultName } from '../faults/index.ts';
import type { Subject } from '../worker/settings.ts';
import { type Contest, Crew } from './crew.ts';
import { leftovers } from './leftovers.ts';
import { type Inflicted, inflict } from './nemesis.ts';
import { ResourceProcess } from './resource.ts';
import { scheduleOf } from './schedule.ts';
import type { Stage } from './stage.ts';

export interface ContestPlan extends Partial<Contest> {
  readonly workers: number;
  readonly durationMs: number;
  /** While this is false, the run is extended by another `durationMs`, since a busy machine gets less done. */
  readonly isEnough?: (evidence: Evidence) => boolean;
  readonly planned?: Readonly<Partial<Record<FaultName, number>>>;
  /** Faults of this run only, by the names in `planned`. */
  readonly ownFaults?: Readonly<Record<string, Fault>>;
  readonly ownPlanned?: Readonly<Record<string, number>>;
  readonly env?: (worker: number) => Record<string, string>;
  readonly libraryOf?: (worker: number) => string | undefined;
  /** The tokens of a semaphore grow for each slot only, as over a quorum. */
  readonly bySlot?: true | undefined;
  /** Whether the resource checks fencing tokens. Default true. */
  readonly fenced?: boolean;
  /** True for a lock that is wrong on purpose. It need not clean up everything. */
  readonly isControl?: boolean;
}

export interface Result {
  readonly evidence: Evidence;
  readonly verdict: Verdict;
  readonly violations: readonly Violation[];
  readonly hits: ReadonlyMap<string, number>;
  /** The greatest number of permits that were in use at the resource at the same time. */
  readonly mostInside: number;
  /** The folder with the histories. It is removed unless a check has failed. */
  readonly folder: string;
}

const DEFAULTS: Contest = {
  subject: { kind: 'lock' },
  names: [
    'gauntlet:a',
    'gauntlet:b',
    'gauntlet:c',
    'gauntlet:d',
    'gauntlet:e',
    'gauntlet:f',
    'gauntlet:g',
    'gauntlet:h',
  ],
  lanes: 3,
  ttlMs: 200,
  waitMs: 5_000,
  holdMs: 4,
  mix: { wait: 7, try: 1, short: 1, abort: 1 },
  longHolds: 0.02,
  blocks: 0,
  ordered: false,
  fine: [],
  fineShort: [],
  fineReleases: ['ConnectionError'],
  minReplicas: 0,
};

const MAX_EXTENSIONS = 9;

const limitOf = (subject: Subject): number => ('limit' in subject ? subject.limit : 1);

export async function contest(stage: Stage, plan: ContestPlan, seed: number): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-gauntlet-'));
  const rules = contestOf(plan);
  await using resource = await ResourceProcess.start(folder, { fenced: plan.fenced ?? true });
  await using crew = await Crew.start({
    contest: rules,
    workers: plan.workers,
    placeOf: stage.placeOf,
    folder,
    resource: resource.path,
    seed,
    unruly: plan.isControl ?? false,
    libraryOf: plan.libraryOf,
    ...(plan.env && { env: plan.env }),
  });
  const { names, ttlMs } = rules;
  const arena = { crew, resource, servers: stage.servers, ways: stage.ways, names, ttlMs };
  const inflicted = await run(arena, plan, join(folder, 'nemesis.jsonl'), seed);
  for (let i = 0; i < MAX_EXTENSIONS && plan.isEnough?.(evidenceIn(folder, rules)) === false; i++)
    await sleep(plan.durationMs);
  await crew.end();
  const mostInside = await resource.most();
  const left = plan.isControl ? [] : await leftovers({ ...stage, place: stage.straight, ...rules });
  const result = judged(folder, { ...rules, bySlot: plan.bySlot }, [...crew.faults, ...inflicted.errors]);
  if (result.violations.length + left.length === 0) rmSync(folder, { recursive: true });
  const { hits } = withBlocks(inflicted, result.evidence);
  return { ...result, violations: [...result.violations, ...left], hits, mostInside, folder };
}

function contestOf(plan: ContestPlan): Contest {
  const own = Object.entries(plan).filter(([key]) => key in DEFAULTS);
  return { ...DEFAULTS, ...Object.fromEntries(own) };
}

async function run(arena: Arena, plan: ContestPlan, file: string, seed: number): Promise<Inflicted> {
  const { planned = {}, ownPlanned = {}, ownFaults = {}, durationMs } = plan;
  const all = Object.entries({ ...planned, ...ownPlanned }).map(([fault, count = 0]) => ({ fault, count }));
  const blows = scheduleOf(all, durationMs, seed);
  const [inflicted] = await Promise.all([
    inflict(arena, blows, { ...allFaults, ...ownFaults }, file),
    sleep(durationMs),
  ]);
  return inflicted;
}

function evidenceIn(folder: string, rules: Contest): Evidence {
  const files = readdirSync(folder).filter((file) => file.endsWith('.jsonl'));
  const history = readHistory(files.map((file) => join(folder, file)));
  return evidenceOf(history, { ttlMs: rules.ttlMs, limit: limitOf(rules.subject) });
}

function judged(folder: string, rules: Contest & Pick<ContestPlan, 'bySlot'>, faults: readonly string[]) {
  const evidence = evidenceIn(folder, rules);
  const verdict = verdictOn(evidence, { ordered: rules.ordered, bySlot: rules.bySlot });
  const own = faults.map((text): Violation => ({ check: 'C9', text }));
  return { evidence, verdict, violations: [...verdict.violations, ...own] };
}

/** Adds the blocked event loops to the faults. The workers cause them themselves, so the nemesis does not count them. */
function withBlocks(inflicted: Inflicted, { blocked }: Evidence): { hits: ReadonlyMap<string, number> } {
  if (blocked.size === 0) return inflicted;
  return { hits: new Map([...inflicted.hits, ['block', blocked.size]]) };
}
