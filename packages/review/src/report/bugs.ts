/** Groups the findings that come from one mistake, so that a report for people shows it once. */
import type { DetailedFinding } from '../finding.ts';
import { groupBy } from '../multimap.ts';
import type { Fault } from '../rules/fault.ts';

export type Bug = readonly [DetailedFinding, ...DetailedFinding[]];

/** In one lock, the fault on the left is part of the same mistake as the one on the right. */
const SAME_MISTAKE: Partial<Record<Fault, Fault>> = {
  'no-owner': 'blind-delete',
  'compare-then-delete': 'blind-delete',
  'ttl-check-never-true': 'expiry-in-second-step',
};

/** The first finding of each bug is the one that explains it. */
export function bugsOf(findings: readonly DetailedFinding[]): Bug[] {
  const mistakeOf = (finding: DetailedFinding): string => {
    // Checking the token also stops a refused process from deleting the lock.
    const isChecked =
      finding.fault === 'releases-others-lock' &&
      findings.some(
        ({ file, line, fault }) => file === finding.file && line === finding.line && fault === 'blind-delete',
      );
    return `${finding.lock} ${isChecked ? 'blind-delete' : (SAME_MISTAKE[finding.fault] ?? finding.fault)}`;
  };
  const order = ({ fault }: DetailedFinding): number =>
    fault === 'releases-others-lock' ? 0 : fault === 'no-owner' || fault === 'ttl-check-never-true' ? 2 : 1;
  return groupBy(findings, mistakeOf).map((bug) => bug.sort((a, b) => order(a) - order(b)));
}

/** The reasons of the other findings, if they differ from that of the first. */
export function furtherReasonsOf(bug: Bug): string[] {
  return [...new Set(bug.map(({ why }) => why))].slice(1);
}

/** In the order in which they are applied: the acquire before the release. */
export function fixesOf(bug: Bug): string[] {
  const needed = bug.filter(({ fault }) => fault !== 'ttl-check-never-true' || bug[0].fault === fault);
  return [
    ...new Set(
      needed
        .toSorted((a, b) => Number(b.fault === 'no-owner') - Number(a.fault === 'no-owner'))
        .map(({ fix }) => fix),
    ),
  ];
}
