/** What happens to the keys of a lock, in the order of one path through the code. */
import type { Class, Unit } from '../syntax/code.ts';
import type { Scope } from './scope.ts';
import type { Value } from './value.ts';

export interface Place {
  readonly unit: Unit;
  readonly line: number;
  readonly class?: Class;
  readonly function: string;
  readonly scope: Scope;
}

/** The calls that lead there, outermost first. */
export function callStack({ scope, line }: Place): { readonly scope: Scope; readonly line: number }[] {
  const way = [{ scope, line }];
  for (let one = scope; one.caller !== undefined; one = one.caller)
    way.push({ scope: one.caller, line: one.callLine });
  return way.reverse();
}

/** Whether a key expires. `unknown`: it depends on a value that the analysis could not resolve. */
export type Timeout = 'yes' | 'no' | 'unknown';

export type Got = 'yes' | 'no' | 'error';

interface Common extends Place {
  readonly key: string;
  /** Identifies the enclosing script or transaction. */
  readonly atomic?: number;
  readonly failed: boolean;
  readonly beside: boolean;
  /** The identifiers in the key expression, such as `lockKey`. */
  readonly keyName?: string;
  /** The file mentions Redis or one of its clients. */
  readonly onRedis: boolean;
}

export type Event =
  | (Common & {
      readonly what: 'acquire';
      readonly got: Got;
      readonly timeout: Timeout;
      /** The key is checked and then set by two separate commands. */
      readonly racy?: boolean;
      readonly value: Value;
      readonly library?: string;
    })
  | (Common & {
      readonly what:
        | 'delete'
        | 'release'
        | 'expire'
        | 'read'
        | 'watch'
        | 'look'
        | 'clean'
        | 'wait'
        | 'again'
        | 'caught'
        | 'agree'
        | 'offline';
    })
  | (Common & { readonly what: 'write' | 'swap'; readonly value: Value; readonly timeout: Timeout })
  /** A branch on whether the key exists. */
  | (Common & { readonly what: 'present' | 'absent' })
  /** The stored value is the one that this process wrote, or is not. */
  | (Common & { readonly what: 'compare'; readonly same: boolean })
  /** The stored value against the time of this process. */
  | (Common & { readonly what: 'clock' })
  /** `never`: the code believes that the lock has no expiry, but TTL does not say that so. */
  | (Common & { readonly what: 'remaining'; readonly never: boolean; readonly endless: boolean })
  /** One more in a counter, list or set. */
  | (Common & { readonly what: 'enter'; readonly how: string; readonly value: Value })
  | (Common & { readonly what: 'leave'; readonly how: string })
  | (Common & { readonly what: 'limit'; readonly same: boolean })
  | (Common & {
      readonly what: 'work';
      readonly name: string;
      /** The call receives an error: an error-first callback, or `reject`. */
      readonly reportsError?: boolean;
    });

export type Acquire = Extract<Event, { what: 'acquire' }>;
