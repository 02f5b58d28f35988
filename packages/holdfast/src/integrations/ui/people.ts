/** Reads the cards of processes, by which the page can show who is behind a client id. Each card is read at most once a minute. */

import type { Client } from '../../clients/client.ts';
import { processKey } from '../../protocol/keys.ts';
import { type ProcessCard, processCard } from '../../session/process-info.ts';

const KEPT_MS = 60_000;

export class People {
  private readonly cards = new Map<string, { readonly card: ProcessCard; readonly readAt: number }>();

  constructor(
    private readonly client: Client,
    private readonly prefix: string,
  ) {}

  /** Reads the cards of clients that are not known yet, or were read more than a minute ago. Resolves with these cards. */
  async meet(clientIds: Iterable<string>): Promise<ProcessCard[]> {
    const now = performance.now();
    const unknown = [...new Set(clientIds)].filter(
      (id) => id !== '' && now - (this.cards.get(id)?.readAt ?? Number.NEGATIVE_INFINITY) > KEPT_MS,
    );
    const read = unknown.slice(0, 500).map(async (id) => {
      const key = processKey(id, this.prefix);
      const text = await this.client.send({ name: 'GET', keys: [key] }).catch(() => undefined);
      const known = this.cards.get(id)?.card;
      const card = processCard(id, typeof text === 'string' ? text : undefined);
      // The key of a card expires after an hour without use, but the process may still be running.
      const kept = card.host === undefined && known !== undefined ? known : card;
      this.cards.set(id, { card: kept, readAt: now });
      return kept;
    });
    return await Promise.all(read);
  }

  all(): ProcessCard[] {
    return [...this.cards.values()].map(({ card }) => card);
  }
}
