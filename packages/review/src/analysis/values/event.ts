/** The events on a lock's keys, in execution order along one path. */

import type { Class, Unit } from '../../syntax/code.ts';
import type { Timeout } from '../../timeout.ts';
import type { Scope } from './scope.ts';
import type { Arg, Value } from './value.ts';

export interface Place {
  readonly unit: Unit;
  readonly line: number;
  readonly class?: Class;
  readonly function: string;
  readonly scope: Scope;
}

/** The call stack, outermost first. */
export function callStack({
  scope,
  line,
}: Pick<Place, 'scope' | 'line'>): { readonly scope: Scope; readonly line: number }[] {
  const stack = [{ scope, line }];
  for (let one = scope; one.caller !== undefined; one = one.caller)
    stack.push({ scope: one.caller, line: one.callLine });
  return stack.reverse();
}

/** The time to live that a command sets. */
export interface Expiry {
  /** A number, or an expression if it could not be resolved. */
  readonly amount: string;
  /** `duration`: a value of the language's own type, such as `Duration.ofMinutes(5)`. */
  readonly unit: 's' | 'ms' | 'duration';
}

export type AcquireResult = 'yes' | 'no' | 'error';

interface Common extends Place {
  readonly key: string;
  /** Identifies the enclosing script or transaction. */
  readonly atomic?: number;
  readonly failed: boolean;
  readonly beside: boolean;
  /** The identifiers in the key expression, such as `lockKey`. */
  readonly keyName?: string;
  /** The key stands for all keys of an MGET. */
  readonly several?: boolean;
  /** The time to live that the command sets. */
  readonly expiry?: Expiry | undefined;
  /** The file mentions Redis or one of its clients. */
  readonly onRedis: boolean;
  /** See `Command`. */
  readonly mayBeOtherStore?: boolean;
}

export type Event =
  | (Common & {
      readonly what: 'acquire';
      readonly got: AcquireResult;
      readonly timeout: Timeout;
      /** What to check, if a client's quirk makes the timeout unknown. */
      readonly check?: string | undefined;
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
        | 'stop'
        | 'may-stop'
        | 'again'
        | 'agree'
        | 'offline';
    })
  | (Common & { readonly what: 'write' | 'swap'; readonly value: Value; readonly timeout: Timeout })
  /** `deliberate`: the path threw, as opposed to a call that is only assumed to fail. */
  | (Common & { readonly what: 'caught'; readonly deliberate?: boolean })
  /** A branch on whether the key exists. */
  | (Common & { readonly what: 'present' | 'absent' })
  /** A branch on whether the stored value is the one that this process wrote. */
  | (Common & { readonly what: 'compare'; readonly same: boolean })
  /** A comparison of the stored value with the client's clock. */
  | (Common & { readonly what: 'clock' })
  /** `never`: the code tests for a missing expiry with a value that TTL does not return in that case. */
  | (Common & { readonly what: 'remaining'; readonly never: boolean; readonly endless: boolean })
  /** An increment of a counter, or an insertion into a list or set. */
  | (Common & { readonly what: 'enter'; readonly how: string; readonly value: Value })
  | (Common & { readonly what: 'leave'; readonly how: string })
  /** `above`: the branch for a high count. `taken` is set if the limit is 1, and says whether it is exceeded. */
  | (Common & {
      readonly what: 'limit';
      readonly same: boolean;
      readonly taken?: boolean;
      readonly above?: boolean;
      /** The size itself is compared with 0. */
      readonly withZero?: boolean;
    })
  | (Common & {
      readonly what: 'work';
      readonly name: string;
      readonly args?: readonly Arg[];
      /** The call receives an error: an error-first callback, or `reject`. */
      readonly reportsError?: boolean;
    });

export type Acquire = Extract<Event, { what: 'acquire' }>;
