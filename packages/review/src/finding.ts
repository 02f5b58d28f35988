/** What is reported: the fields of `--json`. */

import type { Context } from './files/context.ts';
import type { Confidence, Fault } from './rules/fault.ts';
import type { Priority } from './rules/judge.ts';
import type { Timeout } from './timeout.ts';

export interface Finding {
  /** The path as given, relative to the working directory. */
  readonly file: string;
  readonly line: number;
  readonly fault: Fault;
  readonly sure: Confidence;
  /** Unresolved parts are in braces: `lock:{id}`. */
  readonly key: string;
  readonly title: string;
  readonly why: string;
  readonly fix: string;
  /** A command that demonstrates the failure, by writing the report with its diagram. */
  readonly shown: string;
  /** Absent in production code. */
  readonly context?: Context;
}

/** A finding with the extra fields for human-readable reports. */
export interface DetailedFinding extends Finding {
  /** `file:line` of the acquire that it belongs to. */
  readonly lock: string;
  /** The lab's scenario whose diagram explains it, if there is one. */
  readonly scenario: string | undefined;
  /** The text of `fix`, as prose and code in turn. */
  readonly fixParts: readonly string[];
  readonly code: readonly { readonly line: number; readonly text: string }[];
  readonly silenced?: string;
}

/** A place that may acquire a lock or a permit: the fields of `--inventory --json`. */
export interface InventoryEntry {
  readonly file: string;
  readonly line: number;
  readonly status: 'judged' | 'not-understood' | 'not-a-lock';
  readonly kind: 'lock' | 'semaphore';
  readonly key: string;
  readonly timeout: Timeout;
  readonly faults: readonly Fault[];
  /** Why it is not a lock, or what was not understood. */
  readonly reason?: string;
  /** For a possible lock. */
  readonly priority?: Priority;
  /** The reason in the `holdfast-ignore` comment of a possible lock, a note or an unknown timeout. */
  readonly silenced?: string;
  /** A caveat about a judged lock. */
  readonly note?: string;
  /** What to check, if the reviewer has a doubt about this place. */
  readonly check?: string;
  /** `file:line` of the other places that belong to it: its script, a wrapper, further commands. */
  readonly via?: readonly string[];
  readonly context?: Context;
}
