/**
 * Each process writes a card with its host, pid and label, by which `inspect` can show who is behind a client id. A card contains no
 * holderId.
 */
import type { Session } from './session.ts';

export interface ProcessCard {
  /** The random id of the Holdfast instance. Not a secret. */
  readonly clientId: string;
  readonly host?: string | undefined;
  readonly pid?: number | undefined;
  readonly label?: string | undefined;
}

/** Reads the card of each of these clients once, and returns a function that looks them up. */
export async function processInfosOf(
  session: Session,
  clientIds: readonly string[],
): Promise<(clientId: string) => ProcessCard> {
  const all = await Promise.all([...new Set(clientIds)].map((id) => processInfoOf(session, id)));
  const known = new Map(all.map((card) => [card.clientId, card]));
  return (clientId) => known.get(clientId) ?? { clientId };
}

/** If the card cannot be read, the result has only the client id, so that `inspect` can still show the rest. */
export async function processInfoOf(session: Session, clientId: string): Promise<ProcessCard> {
  const card = await session.store.card(clientId, session.limits()).catch(() => undefined);
  return processCard(clientId, card);
}

/** Other processes write the cards, so only known fields of the right type are used. */
export function processCard(clientId: string, text: string | undefined): ProcessCard {
  const card = { clientId, host: undefined, pid: undefined, label: undefined };
  if (text === undefined || text.length > 1_000) return card;
  try {
    const { host, pid, label } = JSON.parse(text) as Record<string, unknown>;
    return {
      clientId,
      host: typeof host === 'string' ? host : undefined,
      pid: typeof pid === 'number' ? pid : undefined,
      label: typeof label === 'string' ? label : undefined,
    };
  } catch {
    return card;
  }
}
