/** Joins the candidates with the verdicts, so that a candidate that the analysis did not reach is still listed. */

import { basename } from 'node:path';
import { groupBy, push } from '../multimap.ts';
import type { Classification } from '../rules/classify.ts';
import type { Verdict } from '../rules/judge.ts';
import { BUSY, LOCK, NOT_A_LOCK, RELEASE, RENEW, SEMAPHORE, words } from '../vocabulary.ts';
import type { Candidate } from './candidates.ts';

/** For `scriptSites`, see `Sender`. */
export function withCandidates(
  verdicts: readonly Verdict[],
  candidates: readonly Candidate[],
  scriptSites: ReadonlyMap<string, ReadonlyMap<string, string>>,
): Verdict[] {
  const via = new Map<Verdict, string[]>();
  const covering = new Map<string, Verdict[]>();
  for (const verdict of verdicts) for (const site of new Set(verdict.covers)) push(covering, site, verdict);
  const rest: Verdict[] = [];
  for (const [candidate] of groupBy(candidates, ({ file, line, pattern }) => `${file}:${line} ${pattern}`)) {
    const { file, line, key, timeout, pattern, script } = candidate;
    const sites =
      script === undefined
        ? []
        : [...scriptSites].flatMap(([source, at]) => (source.includes(script) ? [...at] : []));
    const id = `${file}:${line}`;
    const owners = new Set([id, ...sites.map(([site]) => site)].flatMap((site) => covering.get(site) ?? []));
    for (const owner of owners) if (owner.file !== file || owner.line !== line) push(via, owner, id);
    if (owners.size > 0) continue;
    const kind = pattern === 'counter' || pattern === 'collection' ? 'semaphore' : 'lock';
    rest.push({
      ...triage(
        candidate,
        sites.map(([site, name]) => `${basename(site)} ${name}`),
      ),
      file,
      line,
      function: candidate.function,
      key,
      kind,
      timeout,
      violations: [],
      covers: [],
    });
  }
  return [...verdicts.map((one) => (via.has(one) ? { ...one, via: via.get(one) ?? [] } : one)), ...rest];
}

function triage(
  { pattern, key, function: name, file, script, timeout }: Candidate,
  senders: readonly string[],
): Classification {
  const possible = (reason: string): Classification => ({ status: 'not-understood', reason });
  const dismissed = (reason: string): Classification => ({ status: 'not-a-lock', reason });
  // What `purchaseWithLock` writes is the protected work.
  const own = words(key, name).replace(/. with lock$/, '');
  const names = words(own, basename(file), script, ...senders);
  const isNamed = LOCK.test(names) || SEMAPHORE.test(names) || /acquire/.test(words(own, ...senders));
  if (pattern === 'library')
    return timeout === 'yes'
      ? { status: 'judged', sure: 'certain' }
      : possible("a library's lock whose use was not followed");
  const unreached =
    script !== undefined && senders.length === 0 ? 'no call that runs this script was found' : undefined;
  if (pattern === 'set-nx')
    return NOT_A_LOCK.test(own) && !isNamed
      ? dismissed('its name suggests deduplication, a one-time token or a rate limit')
      : possible(unreached ?? 'the analysis did not reach this SET NX');
  const role = words(script === undefined ? name : key);
  if ((RELEASE.test(role) || RENEW.test(role)) && !/acquire/.test(role))
    return dismissed('part of a release or a renewal');
  if (pattern === 'check-then-set')
    return isNamed || BUSY.test(own)
      ? possible(unreached ?? 'it is named like a lock, but is set without NX')
      : dismissed('it is read and written like a cache');
  return isNamed
    ? possible(
        unreached ?? 'it is named like a lock or semaphore, but its limit or its release was not found',
      )
    : dismissed('a counter or collection with no matching limit check and release');
}
