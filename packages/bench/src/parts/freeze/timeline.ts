/** What became of the calls of a steady load, second by second. */

/** A call is prompt if it finishes within this time of its planned arrival. */
export const PROMPT_MS = 1_000;
/** A second is normal if this share of the calls that arrived in it were prompt. */
const NORMAL_SHARE = 0.9;

export interface Second {
  arrived: number;
  /** Of the calls that arrived in this second. */
  prompt: number;
  /** The calls that finished in this second, whenever they arrived. */
  finished: number;
}

/**
 * After how many of these seconds all the others are normal; `NaN` if the last one is not. Throughput alone
 * would look normal while new calls still wait behind a backlog.
 */
export function secondsToRecover(timeline: readonly Second[]): number {
  const seconds = timeline.findLastIndex(({ arrived, prompt }) => prompt < NORMAL_SHARE * arrived) + 1;
  return seconds < timeline.length ? seconds : Number.NaN;
}
