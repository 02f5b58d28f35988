/**
 * Finds the keys that may be locks on one server, for `Watch`. Each poll scans a bounded number of keys, so a
 * *pass* over the whole keyspace can take several polls.
 *
 * The first pass returns every key. Later passes return only sorted sets, which leaves a cache's values alone
 * and still finds everything new: semaphores and read-write locks are sorted sets, and so is the fence key
 * that exists for at least 15 minutes after each grant of a lock. Only the semaphores of a quorum are hashes,
 * so on a quorum's node, every pass returns every key.
 */
import { keyPattern } from '../../admin/keyspace.ts';
import type { Sender } from '../../admin/sender.ts';
import type { KeyRules } from '../../protocol/keys.ts';

export interface ScanResult {
  /** The keys that were found, without the client's `keyPrefix`. */
  readonly keys: readonly string[];
  /** Whether this call covered the whole keyspace. */
  readonly complete: boolean;
  /** Whether keys are included that later passes leave out. */
  readonly isOneOff: boolean;
}

const SCAN_COUNT = 1_000;
/**
 * If two passes begin further apart than this, a fence key could come and go between them, so the second
 * returns keys of all types again.
 */
const MAX_GAP_MS = 5 * 60_000;

export class Scanner {
  /** The duration of the last pass; 0 until one has finished. */
  passMs = 0;
  /** The cursor of SCAN, which is `'0'` between passes. */
  private cursor = '0';
  /** When the latest pass began; `-Infinity` before the first. */
  private startedAt = -Infinity;
  /** Whether the current pass returns keys of all types. It is decided when the pass begins. */
  private unfiltered = true;
  /** Set once a pass has found the shared fence of a quorum's node. */
  private isQuorumNode = false;

  constructor(private readonly rules: KeyRules) {}

  /** Continues the pass until it ends, or until the server has looked at about `maxKeys` keys. */
  async next(node: Sender, maxKeys: number): Promise<ScanResult> {
    const { prefix, clientPrefix } = this.rules;
    const fromStart = this.cursor === '0';
    if (fromStart) {
      this.unfiltered = this.isQuorumNode || performance.now() - this.startedAt > MAX_GAP_MS;
      this.startedAt = performance.now();
    }
    const { unfiltered } = this;
    const isOneOff = unfiltered && !this.isQuorumNode;
    const filter = ['MATCH', keyPattern('*', clientPrefix + prefix), ...(unfiltered ? [] : ['TYPE', 'zset'])];
    const keys: string[] = [];
    for (let scanned = 0; scanned < maxKeys; scanned += SCAN_COUNT) {
      const tail = [this.cursor, ...filter, 'COUNT', String(SCAN_COUNT)];
      const [cursor, page] = (await node.send({ name: 'SCAN', keys: [], tail })) as [unknown, unknown[]];
      for (const key of page) keys.push(String(key).slice(clientPrefix.length));
      this.isQuorumNode ||= page.some((key) => String(key).endsWith('holdfast:fences'));
      this.cursor = String(cursor);
      if (this.cursor !== '0') continue;
      this.passMs = performance.now() - this.startedAt;
      return { keys, complete: fromStart, isOneOff };
    }
    return { keys, complete: false, isOneOff };
  }
}
