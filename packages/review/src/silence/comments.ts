/**
 * Comments that silence a finding or a doubt, on its line or above it: `holdfast-ignore blind-delete:
 * the job is short`.
 */
import type { Fault } from '../rules/fault.ts';

export type DoubtName = 'possible-lock' | 'note' | 'unknown-timeout' | 'unread';

export interface Silence {
  /** Empty if no reason was given, in which case nothing is silenced. */
  readonly reason: string;
}

const COMMENT = /holdfast-ignore[\s:]+([a-z-]+(?:\s*,\s*[a-z-]+)*)\s*[:—–-]*\s*(.*?)\s*(?:\*\/|-->)?\s*$/;
/** A possible lock has no rule, so its comment may leave the name out, or give its status instead. */
const POSSIBLE_LOCK = /holdfast-ignore(?:[\s:]+(?:possible-lock|not-understood)\b|\s*(?=:|$))/;

export function silenceOf(
  lines: readonly string[],
  line: number,
  rule: Fault | DoubtName,
): Silence | undefined {
  for (let at = line; at >= 1; at--) {
    const text = lines[at - 1] ?? '';
    const isComment = /^\s*(\/\/|#|\/?\*|<!--|--\s)/.test(text);
    if (at !== line && !isComment) return undefined;
    const spelled = rule === 'possible-lock' ? text.replace(POSSIBLE_LOCK, `holdfast-ignore ${rule}`) : text;
    const [, rules = '', reason = ''] = COMMENT.exec(spelled) ?? [];
    if (rules.split(/\s*,\s*/).includes(rule)) return { reason };
  }
  return undefined;
}
