/**
 * The features that only some stores have. Code above the store asks for one with `featureOf` instead of
 * testing the store's class, so the errors for unsupported features are all in this file.
 */
import { argumentError } from '../util/argument-errors.ts';
import type { Snapshot, StoredGuard } from './guard.ts';
import type { StoredReadWrite } from './read-write.ts';
import type { StoredResult } from './results.ts';
import type { SemaphoreRules, StoredLock, StoredLocks, StoredSemaphore } from './stored.ts';

export interface Features {
  semaphore(name: string, rules: SemaphoreRules): StoredSemaphore;
  readWrite(name: string): StoredReadWrite;
  singleFlight(name: string): StoredResult;
  readonly guard: StoredGuard;
  /**
   * Combines the locks into one target for `all()`, which takes all of them or none, and never joins a queue.
   * Returns `undefined` if one script cannot take them, for example since they are on different servers.
   */
  together(locks: readonly StoredLock[], snapshot?: Snapshot): StoredLocks | undefined;
  /** Sends the releases that `release` starts as one command, or a few, before it returns. */
  inOneBatch<T>(release: () => T): T;
  /** Present if the store supports `localTurns`, which means that its locks and permits are `Passable`. */
  readonly localTurns: true;
}

/** What one store can do. A feature that the store lacks is `undefined`. */
export interface Capabilities extends Partial<Features> {
  /**
   * Whether the store is a quorum of servers. The client then chooses the fencing token. Each server has a
   * queue of its own, and whoever has waited leaves all of them with its release.
   */
  readonly isQuorum: boolean;
  /** Whether the store is in this process, without a connection. */
  readonly isLocal: boolean;
}

const NOT_OVER_A_QUORUM = 'is not supported over a quorum';

/** For each feature, the message of the error that a call gets if the store lacks the feature. */
const UNSUPPORTED = {
  semaphore: 'holdfast/lock supports only locks; import holdfast instead',
  readWrite: `needs one server (standalone, Sentinel or Cluster) and ${NOT_OVER_A_QUORUM}; use lock() or semaphore(), or create an instance with one client`,
  singleFlight: 'not supported over a quorum; use an instance with one server, Sentinel or a Cluster',
  guard:
    'expected the lease of a lock on one server; with a semaphore or a quorum, pass the fencing token to the resource instead. In a unit test, pass an ioredis-mock instance: Holdfast.inMemory({ data })',
  transact:
    'expected locks on one server, which also has the data; with a semaphore or a quorum, call use() and pass the fencing token to the resource. In a unit test, pass an ioredis-mock instance: Holdfast.inMemory({ data })',
  localTurns: `expected one server; it ${NOT_OVER_A_QUORUM}, so omit it`,
};

type OptionalFeature = keyof typeof UNSUPPORTED;

/**
 * Returns the store's implementation of a feature.
 * @param what begins the error's message
 * @throws TypeError if the store lacks the feature
 */
export function featureOf<K extends OptionalFeature & keyof Features>(
  { capabilities }: { readonly capabilities: Capabilities },
  feature: K,
  what: string = feature,
): Features[K] {
  const features: Partial<Features> = capabilities;
  const found = features[feature];
  if (found === undefined) throw unsupported(feature, what);
  return found;
}

export function unsupported(feature: OptionalFeature, what: string = feature): TypeError {
  return argumentError(`${what}: ${UNSUPPORTED[feature]}`);
}
