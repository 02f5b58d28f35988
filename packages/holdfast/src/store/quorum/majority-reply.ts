import { isSilent, type LastReply } from '../last-reply.ts';

/** The last reply of the node that completes a majority. A refusal is reported as a node's vote instead. */
export function lastReplyOfMajority(replies: readonly LastReply[], majority: number, now: number): LastReply {
  const lacksMajority = (counts: (reply: LastReply) => boolean) => replies.filter(counts).length < majority;
  const serves = (one: LastReply) =>
    !(one.isRefusingAll || one.isDisconnected || isSilent(one, now, Infinity));
  const byLatest = (a = -Infinity, b = -Infinity) => b - a || 0;
  return {
    ...(replies.toSorted((a, b) => byLatest(a.silentSince, b.silentSince))[majority - 1] as LastReply),
    refusal: undefined,
    isDisconnected: lacksMajority((one) => !one.isDisconnected),
    isRefusingAll: replies.some((one) => one.isRefusingAll) && lacksMajority(serves),
    servedAt: replies.map((one) => one.servedAt).sort(byLatest)[majority - 1],
  };
}
