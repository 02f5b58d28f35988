/** A fault that can be injected at any time of a run. */
import type { RedisProcess, TcpProxy } from '@holdfast/testkit';
import type { ResourceProcess } from '../harness/resource.ts';
import type { WorkerPool } from '../harness/worker-pool.ts';
import type { Random } from '../random.ts';

/** Everything that a fault can affect. */
export interface FaultTargets {
  readonly pool: WorkerPool;
  readonly resource: ResourceProcess;
  /** The server, or the nodes of a quorum. */
  readonly servers: readonly RedisProcess[];
  /** The proxies of each worker, if it connects through proxies. */
  readonly proxies: readonly (readonly TcpProxy[])[];
  readonly names: readonly string[];
  readonly ttlMs: number;
}

/** The affected process, if it was a single one. */
interface Hit {
  readonly pid?: number;
  readonly killed?: true;
}

export interface Fault {
  /** The name in the table of results. */
  readonly what: string;
  /**
   * How long after its end it may still delay calls, in ms. For a ttl of 0, this is the time until clients
   * reach a server again.
   */
  readonly graceMs: (ttlMs: number) => number;
  /** Set if no other such fault may be active at the same time. */
  readonly exclusive?: true;
  /** How long to wait afterwards, before the next exclusive fault or the end of the run. */
  readonly quietMs?: number;
  /** Set if the server may lose leases. */
  readonly losesData?: true;
  /** Set if only its start and its end may delay calls, each by `graceMs`. */
  readonly isTolerated?: true;
  /** Injects the fault, and resolves when it is over; with `undefined` if there was nothing to affect. */
  inject(targets: FaultTargets, random: Random): Promise<Hit | undefined>;
}

export const oneTtl = (ttlMs: number): number => ttlMs;
/** One ttl, plus the time a client takes to reconnect. */
export const oneTtlPlusReconnect = (ttlMs: number): number => ttlMs + 250;
