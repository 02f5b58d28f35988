/** Runs parts in sequence. A failed part does not stop the others. */
import { unhandled } from './bounded.ts';
import { currentCommit } from './commit.ts';
import { messageOf } from './libraries/contender.ts';
import { busyShare, loadNow, type Machine, machine } from './machine.ts';
import type { Part, Settings, Table } from './part.ts';

export interface Result {
  /** For example 2026-12-02. */
  readonly date: string;
  /** The commit that was measured, if known. */
  readonly commit?: string | undefined;
  /** The version as which that commit's library is released, if `--as-version` has named it. */
  readonly version?: string | undefined;
  readonly quick: boolean;
  readonly machine: Machine;
  /** The load average at the start. */
  readonly load: number;
  /** The share of the CPU time that other programs used at the start. */
  readonly busy: number;
  readonly parts: readonly PartResult[];
}

export interface PartResult {
  readonly id: string;
  readonly what: string;
  readonly tookMs: number;
  readonly tables: readonly Table[];
  /** Why there are no tables. */
  readonly failed?: string;
  /** Unhandled rejections and uncaught exceptions. */
  readonly unhandled: readonly string[];
}

/** @param ended is called after each part, so that an interrupted run keeps its results so far */
export async function runParts(
  parts: readonly Part[],
  settings: Settings,
  ended: (part: Result) => void = () => {},
): Promise<Result> {
  const { quick, progress } = settings;
  const date = new Date().toISOString().slice(0, 10);
  const commit = currentCommit();
  const run = { date, commit, quick, machine: await machine(), load: loadNow(), busy: await busyShare() };
  const ran: PartResult[] = [];
  for (const part of parts) {
    progress(part.what);
    const own = await runPart(part, { ...settings, progress: (text) => progress(`  ${part.id}: ${text}`) });
    if (own.failed !== undefined) progress(`  ${part.id} FAILED: ${own.failed}`);
    ran.push(own);
    ended({ ...run, parts: [own] });
  }
  return { ...run, parts: ran };
}

async function runPart(part: Part, settings: Settings): Promise<PartResult> {
  const startedAt = performance.now();
  const before = unhandled.length;
  const outcome = await part.run(settings).then(
    (tables) => ({ tables }),
    (error: unknown) => ({ tables: [], failed: messageOf(error) }),
  );
  const tookMs = Math.round(performance.now() - startedAt);
  return { id: part.id, what: part.what, tookMs, ...outcome, unhandled: unhandled.slice(before) };
}
