/**
 * Caches the process info (host, pid, label) by which the tools name holders, since a lease contains
 * only a client id. Each entry is read about once a minute.
 */

import { type ProcessCard, parseProcessInfo } from '../session/process-info.ts';
import { findProcess } from './find-process.ts';
import type { Sender } from './sender.ts';

const CACHE_MS = 60_000;
/** After a restart of the server, a process needs a few seconds to write its info again. */
const FIRST_MISS_MS = 5_000;
/** Processes that no longer hold anything are kept for the timeline, up to this number. */
const MAX_INACTIVE = 1_000;
/** How many processes one refresh looks up. The others follow in later polls. */
const MAX_READS = 500;

interface Cached {
  readonly info: ProcessCard;
  /** What the keys of this process start with, if its info was ever found. */
  readonly namespace: string | undefined;
  readonly staleAt: number;
}

export class ProcessCache {
  private readonly cache = new Map<string, Cached>();

  constructor(
    private readonly client: Sender,
    private readonly prefix: string,
  ) {}

  /**
   * Reads the process info of clients that are not known yet, or whose entry is stale. Resolves
   * with what it has read.
   * @param keys by client id, a main key that the client uses, for finding those with another prefix
   */
  async refresh(keys: ReadonlyMap<string, string>): Promise<ProcessCard[]> {
    const now = performance.now();
    const inactive = [...this.cache.keys()].filter((id) => !keys.has(id));
    for (const id of inactive.slice(0, -MAX_INACTIVE)) this.cache.delete(id);
    const unknown = [...keys.keys()].filter((id) => now > (this.cache.get(id)?.staleAt ?? -Infinity));
    const read = unknown.slice(0, MAX_READS).map(async (id) => {
      const wanted = { clientId: id, heldKey: keys.get(id) ?? '', prefix: this.prefix };
      const found = await findProcess(this.client, wanted);
      const { info: known, namespace } = this.cache.get(id) ?? {};
      const info = parseProcessInfo(id, found?.text);
      // The stored info expires after an hour without use. The process may still be running, so keep what is
      // known.
      const kept = info.host === undefined && known !== undefined ? known : info;
      const staleAt = now + (found === undefined && known === undefined ? FIRST_MISS_MS : CACHE_MS);
      this.cache.set(id, { info: kept, namespace: found?.namespace ?? namespace, staleAt });
      return kept;
    });
    return await Promise.all(read);
  }

  namespaceOf(clientId: string): string | undefined {
    return this.cache.get(clientId)?.namespace;
  }

  infoOf(clientId: string): ProcessCard {
    return this.cache.get(clientId)?.info ?? { clientId };
  }

  all(): ProcessCard[] {
    return [...this.cache.values()].map(({ info }) => info);
  }
}
