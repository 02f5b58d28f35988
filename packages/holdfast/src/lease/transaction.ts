/** What the function of `transact` sees: the replies to its reads, and `tx`, which collects its writes. */

import type { Subject } from '../errors.ts';
import { keysOf } from '../protocol/command-keys.ts';
import { checkCommands, type Guarded, MOST_COMMANDS, type TransactionCommand } from '../protocol/guard.ts';
import { markNothingWritten } from '../protocol/nothing-written.ts';
import { argumentError, rangeError } from '../util/argument-errors.ts';
import { prefixed, quote } from '../util/messages.ts';

/**
 * The reply to a read, as the server sends it and the same with every client: a string, an integer, `null`
 * for a missing value, or a list. A score is a string, and `HGETALL` gives a flat list of fields and values.
 */
export type ReadReply = string | number | null | ReadReply[];

/** One reply for each of the reads. The most common commands have a narrower type. */
export type ReadReplies<Reads extends readonly TransactionCommand[]> = {
  -readonly [K in keyof Reads]: Reads[K] extends readonly ['GET' | 'HGET' | 'ZSCORE', ...unknown[]]
    ? string | null
    : Reads[K] extends readonly ['MGET' | 'HMGET', ...unknown[]]
      ? (string | null)[]
      : ReadReply;
};

/**
 * The second argument of the function that you pass to `Lock.transact`. It collects the writes.
 *
 * A key may expire after it has been read. If a write such as `INCR` then creates it again, it gets the old
 * key's deadline, which may have passed, unless your writes set or remove its expiry. The expiry of a single
 * hash field is not restored. If a command such as `RENAME` or `SMOVE` needs the expired data, nothing is
 * written, and the call rejects with a `ServerRefusedError`; run it again.
 */
export interface Transaction {
  /**
   * Adds commands to the writes, which are applied together after the function has returned. Sends nothing.
   * Throws a `TypeError` for a bad command, and once the function has settled.
   */
  write(...commands: readonly TransactionCommand[]): void;
  /** Aborts when a lease is lost; see `Lease.signal`. Nothing will be written then. */
  readonly signal: AbortSignal;
  /** The fencing token of the lease. For several locks, it is the greatest of their tokens. */
  readonly fencingToken: number;
}

/** What a transaction needs of a hold. */
interface TransactingHold {
  readonly target: Subject;
  readonly fencingToken: number;
  transactions: OpenTransaction[] | undefined;
}

/**
 * The `tx` of one transaction. Users get this very object, so the methods that only `transact.ts` may call
 * are static.
 *
 *     state    entered by                   accepts writes   listed in its holds
 *     open     the constructor              yes              yes
 *     sealed   `seal`                       no               yes
 *     ended    `close`, `closeForWriting`   no               no
 *
 * A reentrant lock does not keep its holder's transactions apart. They find each other through the holds, so
 * that one whose reads another has overwritten fails instead of losing that update.
 */
export class OpenTransaction implements Transaction {
  readonly fencingToken: number = 0;
  readonly #lease: Pick<Transaction, 'signal'>;
  readonly #holds: readonly TransactingHold[];
  readonly #reads: readonly Guarded[];
  /** The writes so far; `undefined` once the transaction has ended. */
  #writes: Guarded[] | undefined = [];
  /** Set for good by `seal` when the function has returned. From then on, `write` throws. */
  #isSealed = false;
  /** Set to a key that this transaction reads when another transaction under the same lease writes it. */
  #outdated: string | undefined;

  constructor(
    lease: Pick<Transaction, 'signal'>,
    holds: readonly TransactingHold[],
    reads: readonly Guarded[],
  ) {
    this.#lease = lease;
    this.#holds = holds;
    this.#reads = reads;
    for (const hold of holds) {
      this.fencingToken = Math.max(this.fencingToken, hold.fencingToken);
      hold.transactions ??= [];
      hold.transactions.push(this);
    }
  }

  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  readonly write = (...commands: readonly TransactionCommand[]): void => {
    const writes = this.#writes;
    if (writes === undefined || this.#isSealed)
      throw argumentError('tx.write: the function of transact() has already settled; await all of its work');
    if (writes.length + commands.length > MOST_COMMANDS)
      throw rangeError(`tx.write: expected at most ${MOST_COMMANDS} commands in one transaction`);
    for (const command of checkCommands(commands, 'tx.write')) writes.push(command);
  };

  /** Called when the function has returned. Accepts no further writes, and returns the collected ones. */
  static seal(tx: OpenTransaction): readonly Guarded[] {
    tx.#isSealed = true;
    return tx.#writes ?? [];
  }

  /** Ends the transaction, and removes it from its holds. Further calls do nothing. */
  static close(tx: OpenTransaction): void {
    if (tx.#writes === undefined) return;
    tx.#writes = undefined;
    for (const { transactions } of tx.#holds) transactions?.splice(transactions.lastIndexOf(tx), 1);
  }

  /**
   * Ends the transaction just before its writes are sent, and marks others that read these keys as outdated.
   * @throws TypeError if this transaction is outdated itself
   */
  static closeForWriting(tx: OpenTransaction): void {
    const writes = tx.#writes ?? [];
    OpenTransaction.close(tx);
    if (tx.#outdated !== undefined) {
      const what = `another transact() under this reentrant lock has written ${quote(tx.#outdated)} since this one read it, so nothing was written; run them one after the other, not nested or in parallel`;
      throw markNothingWritten(argumentError(prefixed(tx.#holds[0]?.target, what)));
    }
    // For example, two transactions under one reentrant lock both read a balance of 100. Once the first
    // writes 90, the second is outdated, since its write would be based on the 100.
    let written: ReadonlySet<string> | undefined;
    for (const { transactions = [] } of tx.#holds)
      for (const other of transactions) {
        written ??= new Set(writes.flatMap(keysOf));
        other.#outdated ??= other.#reads.flatMap(keysOf).find((key) => written?.has(key));
      }
  }
}
