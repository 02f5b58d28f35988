/** What the callers of transactions observed and what the server has. Their `History` has the faults. */
import type { History, Span } from '../history.ts';
import type { TransactionScenario, TransferRequest } from './scenario.ts';

export const OPENING_BALANCE = 1_000;
/** In the order in which `all()` takes them. The operator evicts holders of `main`, so that comes last. */
export const NAMES = ['extra', 'main'];
/** Each lock protects two accounts. */
export const accountsOf = (name: string): string[] => [`${name}:0`, `${name}:1`];
export const ACCOUNTS = NAMES.flatMap(accountsOf);

export type Balances = Readonly<Record<string, number>>;

/** One call, until it settled. */
export interface Transfer extends Span {
  readonly id: number;
  readonly instance: number;
  /** `outer` is the `use` around nested transactions, which moves no money itself. */
  readonly method: 'transact' | 'use' | 'outer';
  readonly names: readonly string[];
  readonly request: TransferRequest;
  readonly options: TransactionScenario['options'];
  /** When its function began. */
  readonly runs: number[];
  read?: Balances;
  token?: number;
  /** Its work, if the signal aborted before the end. */
  stopped?: Span & { readonly abortedAt: number };
  /** Set if the function has asked for writes and returned. */
  wrote?: { readonly at: number; readonly wasLost: boolean };
  /** `resolved`, `thrown` (by the function), `aborted`, or the name of the library's error. */
  outcome?: string;
}

/** Appended to a list on the server, together with the new balances. */
export interface Entry {
  readonly id: number;
  readonly read: Balances;
  readonly written: Balances;
}

export class TransactionLog {
  readonly transfers: Transfer[] = [];
  entries: readonly Entry[] = [];
  balances: Balances = {};
  /** The locks that stayed taken during this time, which began when all calls had settled. */
  leftTaken: (Span & { readonly name: string })[] = [];

  constructor(readonly history: History<TransactionScenario>) {}
}
