import { expect } from 'vitest';
import type { Check } from '../../src/doctor/checks.ts';
import { run } from './cli.ts';

interface Report {
  readonly code: number | null;
  readonly checks: Record<string, Check>;
  readonly acl: string[];
  readonly missing: string[];
  readonly auditAcl: string;
}

/** Runs `holdfast doctor --json`, and indexes its checks by name. */
export async function doctor(url: string, ...args: string[]): Promise<Report> {
  const { code, stdout, stderr } = await run(url, ['doctor', '--json', ...args]);
  expect(stderr).toBe('');
  const { nodes, common, acl, auditAcl, missing } = JSON.parse(stdout);
  const all: Check[] = [...nodes.flatMap(({ checks }: { checks: Check[] }) => checks), ...common];
  return {
    code,
    acl,
    auditAcl,
    missing,
    checks: Object.fromEntries(all.map((check) => [check.check, check])),
  };
}
