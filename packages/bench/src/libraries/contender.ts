/**
 * The common interface of everything that is compared: a library with one configuration, or the bare
 * commands.
 */
import type { Redis } from 'ioredis';
import type { Client, ClientId } from '../clients.ts';

export interface Contender {
  readonly id: string;
  /** Shown in tables. Names any setting that is not the default. */
  readonly label: string;
  /** `floor` is a baseline, and `rival` another library. These values appear in the JSON output. */
  readonly role: 'holdfast' | 'floor' | 'rival';
  /** The npm package, or its alias. */
  readonly package?: string;
  /** Differs from the defaults only in how it waits, so uncontended workloads skip it. */
  readonly tuned?: true;
  /** The supported clients. The first is the default. */
  readonly on: readonly ClientId[];
  /**
   * The commands of an acquire and release, with the share of their calls that the client sends. Calls inside
   * a script are already in the script's time.
   */
  readonly commands: Readonly<Record<string, number>>;
  /** The same for its semaphore, unless that uses only scripts. */
  readonly semaphoreCommands?: Readonly<Record<string, number>>;
  lock?(client: Client, options: LockOptions): Promise<Lock>;
  /** Locks on several independent servers, the nodes. */
  quorum?(nodes: readonly Redis[]): Promise<Lock>;
  quorumSemaphore?(nodes: readonly Redis[], limit: number): Promise<Weighted>;
  semaphore?(client: Client, options: SemaphoreOptions): Promise<Semaphore>;
}

interface LockOptions {
  readonly ttlMs: number;
}

export interface SemaphoreOptions extends LockOptions {
  readonly limit: number;
  /** Whether leases are renewed in the background. */
  readonly renew: boolean;
}

export type Release = () => Promise<unknown>;

export type Use = <T>(name: string, work: () => Promise<T>) => Promise<T>;

export interface Lock {
  /** Rejects when the library gives up. The baseline does not wait. */
  acquire(name: string): Promise<Release>;
  /**
   * Holdfast's `use()` with default options. Other libraries are measured through `acquire`, their cheapest
   * API.
   */
  readonly use?: Use;
  close?(): Promise<unknown>;
}

export interface Semaphore extends Lock {
  /** Resolves with `undefined` when no permit is free now. */
  tryAcquire(name: string): Promise<Release | undefined>;
}

/** A semaphore whose callers may take several permits. */
export interface Weighted {
  /** Rejects when the library gives up. */
  acquire(name: string, permits: number): Promise<Release>;
}

/** The default of Holdfast and redis-semaphore, used for all libraries. */
export const TTL_MS = 10_000;

const CONTROL = '-control';
export const controlId = (id: string): string => id + CONTROL;
export const originalId = (id: string): string => id.replace(CONTROL, '');

/** A second entry of a contender. Whatever differs between the two is noise. */
export function controlOf(contender: Contender): Contender {
  return { ...contender, id: controlId(contender.id), label: `${contender.label} (control)` };
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
