/**
 * Tells the tools how long a lock is usually held, from the summaries that its holders and waiters have
 * written to the server. They ask every second, so each summary is cached for a short time.
 */

import { adviceFrom, type HoldAdvice } from '../hold-times/advice.ts';
import { readSummary, type Summary, summaryAges, summaryKey } from './hold-summaries.ts';
import { type Location, namespaceOf } from './location.ts';
import type { Sender } from './sender.ts';

export interface DatedAdvice extends HoldAdvice {
  /** The age of the oldest summary that the figures come from. */
  readonly ageMs: number;
}

const CACHE_MS = 5_000;
const MAX_PROCESSES = 100;

export class HoldTimesReader {
  private readonly cache = new Map<string, { readonly summary: Promise<Summary>; readonly readAt: number }>();

  constructor(private readonly client: Sender) {}

  /** Combines what these processes have published about the lock; `undefined` if none has figures for it. */
  async about(location: Location, clientIds: Iterable<string>): Promise<DatedAdvice | undefined> {
    const ids = [...new Set(clientIds)].filter((id) => id !== '').slice(0, MAX_PROCESSES);
    const summaries = await Promise.all(
      ids.map((id) => this.cachedSummary(summaryKey(id, namespaceOf(location)))),
    );
    const [advice] = adviceFrom(
      summaries.map(({ text }) => text),
      location.name,
    );
    return advice && { ...advice, ageMs: summaryAges(summaries).get(advice.template) ?? 0 };
  }

  private cachedSummary(key: string): Promise<Summary> {
    const now = performance.now();
    const known = this.cache.get(key);
    if (known !== undefined && now - known.readAt < CACHE_MS) return known.summary;
    for (const [id, { readAt }] of this.cache) if (now - readAt >= CACHE_MS) this.cache.delete(id);
    const summary = readSummary(this.client, key);
    this.cache.set(key, { summary, readAt: now });
    return summary;
  }
}
