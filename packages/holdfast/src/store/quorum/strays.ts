/**
 * Releases reach the nodes in different orders, so a node may hand a waiter other slots than the rest. That is a
 * *stray vote*, which the waiter asks the node to move (`move-strays.lua`). A move may run at any later time, so it
 * must never take away a vote that the waiter counts. It is therefore sent in two cases only:
 * - The waiter has its lease, and the vote moves to the slots of that lease.
 * - The waiter proposes a stamp above the vote's token, so that the vote no longer counts (`proposals.ts`).
 */
import type { GrantMessage } from '../../protocol/wire-format.ts';

/** By node, the last grant of slots that it has sent to one waiter. */
export type NodeGrants = readonly (GrantMessage | undefined)[];

/** Whether a node has handed a waiter slots other than these. */
export function isStray(grant: GrantMessage, slots: readonly number[]): boolean {
  return new Set(grant.slots).difference(new Set(slots)).size > 0;
}

/**
 * The slots to propose if a majority has handed the waiter slots, but not the same ones with the same token:
 * those of the most nodes. In a tie the first node decides, so waiters with crossed grants want different slots.
 */
export function likeliestSlots(grants: NodeGrants, majority: number): readonly number[] | undefined {
  const lists = grants.map((grant) => grant?.slots).filter((slots) => slots !== undefined);
  if (lists.length < majority) return undefined;
  return [...Map.groupBy(lists, String).values()].sort((a, b) => b.length - a.length)[0]?.[0];
}
