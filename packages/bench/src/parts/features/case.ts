/** A case is one job, done in two ways: with Holdfast, and with its nearest peer or a baseline. */

export interface Case {
  readonly name: string;
  /** What the other side is. */
  readonly peer: string;
  readonly ours: Side;
  readonly theirs: Side;
  /** Default: one server. */
  readonly topology?: Topology;
  /** How many calls are under way at a time. Default 1. */
  readonly callers?: number;
  /** For calls that are much slower than a free lock. */
  readonly size?: Size;
  /** Stores the data that both sides read. It runs once, in a process of its own. */
  readonly seed?: (setup: Setup) => Promise<unknown>;
  /** The servers are emptied before each round, unless this is set or there is a `seed`. */
  readonly keepsData?: true;
}

/** With `none`, the calls use no server, so they have no figures for it. */
export type Topology = 'server' | 'quorum' | 'cluster' | 'none';

export interface Size {
  /** Per round. */
  readonly calls: number;
  readonly warmUpRounds: number;
  readonly rounds: number;
}

export interface Setup {
  /** The first of `ports`. */
  readonly port: number;
  readonly ports: readonly number[];
  readonly callers: number;
  /** A temporary directory, which is removed with the servers. */
  readonly directory: string;
}

/** Runs in a process of its own. It imports its libraries itself, so that no other side loads them. */
export type Side = (setup: Setup) => Promise<Call | Workload>;

/** Makes one call. */
export type Call = () => Promise<unknown>;

/** For a side whose rounds are not a loop of calls. Only `run` is measured. */
export interface Workload {
  before?(): Promise<unknown>;
  /** Resolves with the figures that it has to measure itself. */
  run(calls: number): Promise<Partial<Spent>>;
  after?(): Promise<unknown>;
}

/** What one round cost the client. */
export interface Spent {
  readonly calls: number;
  readonly clientUs: number;
}

/** The usual number of rounds, with fewer calls in each. */
export const roundsOf = (calls: number): Size => ({ calls, warmUpRounds: 20, rounds: 20 });

/** For many callers of one lock. Rounds are long, since a polling library sleeps between its attempts. */
export const ONE_NAME: Size = { calls: 500, warmUpRounds: 8, rounds: 6 };
