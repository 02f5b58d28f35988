/** Comments that silence a finding: `holdfast-ignore blind-delete: the job never outlasts its expiry`, on its line or above it. */
import type { Fault } from '../rules/fault.ts';

export interface Silence {
  /** Empty if no reason was given, in which case the finding is still reported. */
  readonly reason: string;
}

const COMMENT = /holdfast-ignore[\s:]+([a-z-]+(?:\s*,\s*[a-z-]+)*)\s*[:—–-]*\s*(.*?)\s*(?:\*\/|-->)?\s*$/;

export function silenceOf(lines: readonly string[], line: number, fault: Fault): Silence | undefined {
  for (let at = line; at >= 1; at--) {
    const text = lines[at - 1] ?? '';
    const isComment = /^\s*(\/\/|#|\/?\*|<!--)/.test(text);
    if (at !== line && !isComment) return undefined;
    const [, faults = '', reason = ''] = COMMENT.exec(text) ?? [];
    if (faults.split(/\s*,\s*/).includes(fault)) return { reason };
  }
  return undefined;
}
