/* The result of a run, as printed by `--json`. Times in ms. */

/** From one change, by a deployment or the operator, to the next. */
export interface Change {
  /** 0: none was set. */
  from: number;
  to: number;
  /** How long the deployment or the operator's call took. */
  answeredAfterMs: number;
  /** How many held a permit right after. */
  holders: number;
  /** Time until a query had begun for every added permit; `null` unless the limit was raised. */
  servedAfterMs: number | null;
  /** Until the first query with a newer permit began, and how many of the holders had ended by then. */
  admittedAfterMs: number | null;
  endedBefore: number;
  /** Until no more than the new limit ran. */
  reachedAfterMs: number | null;
  /** The most queries at once in all this time, and since the limit was reached. */
  max: number;
  maxAfterReached: number;
  /** Queries that were admitted above the limit. */
  tooMany: number;
}

export interface Sample {
  atMs: number;
  limit: number | undefined;
  held: number;
  free: number;
  waiting: number;
  /** As the database counts. */
  running: number;
}

export interface Result {
  server: string;
  workers: number;
  tasks: number;
  queries: number;
  /** Queries whose sender hung up, and leases that were lost. */
  interrupted: number;
  lost: number;
  changes: Change[];
  timeline: Sample[];
  end: { limit: number | undefined; held: number; waiting: number };
  tookMs: number;
}

/** Describes the first violated invariant, if any. */
export function findViolation({ changes, interrupted, lost, end }: Result): string | undefined {
  return [
    ...changes.flatMap(brokenChange),
    interrupted > 0 && `${interrupted} queries were interrupted`,
    lost > 0 && `${lost} leases were lost`,
    end.held + end.waiting > 0 && `at the end ${end.held} permits were held and ${end.waiting} waited`,
  ].find((text) => text !== false);
}

function brokenChange({ from, to, max, maxAfterReached, tooMany }: Change): (string | false)[] {
  const when = `with the limit set from ${from} to ${to}`;
  return [
    max > Math.max(from, to) && `${when}, ${max} queries ran at once`,
    maxAfterReached > to && `${when} and reached, ${maxAfterReached} queries ran at once`,
    tooMany > 0 && `${when}, ${tooMany} queries were admitted above it`,
  ];
}
