/**
 * Checks one election: terms never overlap (C1), their tokens increase (C3), and there is a leader a ttl, a
 * cooldown and a second after each fault (C6).
 */
import type { Evidence } from './evidence.ts';
import { intersect, length, subtract, union } from './intervals.ts';
import type { Violation } from './violation.ts';

export const ELECTION_MS = 1_000;

export function leadership(evidence: Evidence): Violation[] {
  return [...succession(evidence), ...recovery(evidence)];
}

function succession({ terms }: Evidence): Violation[] {
  return terms.flatMap((term, i): Violation[] => {
    const next = terms[i + 1];
    if (next === undefined) return [];
    if (next.from < term.to) return [{ check: 'C1', text: `terms ${term.id} and ${next.id} overlap` }];
    return next.token > term.token
      ? []
      : [{ check: 'C3', text: `the token of term ${next.id} did not increase` }];
  });
}

function recovery({ terms, injections, gaps, ttlMs, cooldownMs }: Evidence): Violation[] {
  const allowedMs = ttlMs + cooldownMs + ELECTION_MS;
  return injections.flatMap(({ fault, to }): Violation[] => {
    const electedAt = terms.find((term) => term.to >= to + allowedMs)?.from;
    if (electedAt === undefined) return [{ check: 'C6', text: `no leader after ${fault}` }];
    const waited = union([{ from: to, to: electedAt }]);
    const stalls = subtract(union(gaps), union(injections));
    const tookMs = length(waited) - length(intersect(waited, stalls));
    if (tookMs <= allowedMs) return [];
    return [{ check: 'C6', text: `no leader until ${tookMs.toFixed(0)} ms after ${fault}` }];
  });
}
