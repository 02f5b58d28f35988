/** What a rule consists of, and what it reports. */
import type { Event } from '../analysis/values/event.ts';
import type { Client } from './clients.ts';
import type { Fault } from './fault.ts';
import { forwardedAt, locationOf } from './location.ts';
import type { Lock } from './lock.ts';
import type { Semaphore } from './semaphore.ts';
import type { Ttl } from './ttl.ts';

interface Explanation {
  readonly title: string;
  readonly why: string;
  /** For a lock. A semaphore has one fix for all its faults. `library`: the lock is not hand-written. */
  readonly fix?: (client: Client, ttl: Ttl, library?: string) => string;
  /** The lab scenario that its diagram shows, if the lab has one for it. */
  readonly shown: { readonly step: string; readonly scenario: string } | undefined;
}

export interface Rule extends Explanation {
  /** What differs for other forms of the same fault, in the violations that name one. */
  readonly variants?: Readonly<Record<string, Partial<Explanation>>>;
  /** The bug does harm only if the lock expires, because otherwise it cannot change hands while it is held. */
  readonly needsExpiry?: true;
  readonly checkLock?: (lock: Lock) => Violation[];
  readonly checkSemaphore?: (semaphore: Semaphore) => Violation[];
}

export interface Violation {
  readonly fault: Fault;
  readonly file: string;
  readonly line: number;
  readonly key: string;
  /** The command that shows it. */
  readonly event?: Event;
  /** See `traced.ts`. Another lock with the same release may still make it `certain`. */
  readonly isUntraced?: boolean;
  /** Inferred from names or from a comparison of paths, so never `certain`. */
  readonly inferred?: boolean;
  /** The name of the rule's variant that explains it. */
  readonly variant?: string | undefined;
  /** It depends on code that was not understood, so it is no finding, and the lock gets this note instead. */
  readonly doubt?: string;
  /** The client's call in a forwarder, where a comment also silences it. */
  readonly forwardedAt?: Pick<Violation, 'file' | 'line'> | undefined;
}

export function violation(fault: Fault, event: Event): Violation {
  const { file, line } = locationOf(event);
  return { fault, file, line, key: event.key, event, forwardedAt: forwardedAt(event) };
}
