/** `holdfast audit`. */

import type { Redis } from 'ioredis';
import type { Connection } from '../connect/client.ts';
import { requireScan } from '../connect/endpoint.ts';
import {
  checkShards,
  requireAllServers,
  type Server,
  servers,
  tolerate,
  unreachableShards,
} from '../connect/servers.ts';
import { type ConnectionOptions, openConnections } from '../connect/session.ts';
import { bad, bold, dim, good, warn } from '../format/color.ts';
import { formatDuration } from '../format/duration.ts';
import { EXIT } from '../format/exit.ts';
import { visible } from '../format/printable.ts';
import { note } from '../format/report.ts';
import { jsonDocument } from '../format/table.ts';
import { passPrefixText, prefixesInUse } from '../inspect/prefixes.ts';
import { keyCount, scanKeys } from '../inspect/scan.ts';
import { escapeGlob, MIN_LONG_HOLD_MS } from '../internal.ts';
import { type HeldLock, heldLocks } from './contention.ts';
import type { Finding } from './finding.ts';
import { canMigrate } from './layouts.ts';
import { type LongHold, longHoldBlock, longHolds } from './long-holds.ts';
import { type Contents, type Observed, observe } from './observe.ts';
import { type Overload, overloadBlock, overloadsAmong, possibleHelperKeys } from './overloads.ts';
import { type Pause, pauseBlock, pausesAmong } from './pauses.ts';
import { Progress } from './progress.ts';
import { deadQueues } from './queues.ts';
import { classify, isSuspect, libraryLabel, type Rules } from './rules.ts';

export interface AuditOptions extends Omit<ConnectionOptions, 'prefix'> {
  readonly prefix?: readonly string[];
  readonly sample: number;
  readonly maxTtl: number;
  readonly all?: true;
}

interface AuditResult {
  looked: number;
  complete: boolean;
  /** Lock counts by library. */
  readonly locks: Map<string, number>;
  readonly findings: Finding[];
  readonly held: HeldLock[];
  /** By key, since each node of a quorum has the same lock. */
  readonly overloads: Map<string, Overload>;
  readonly pauses: Map<string, Pause>;
}

interface Report extends Omit<AuditResult, 'held' | 'overloads' | 'pauses'> {
  /** How many findings of low confidence were left out. */
  readonly hidden: number;
  readonly notes: readonly LongHold[];
  readonly overloaded: readonly Overload[];
  readonly paused: readonly Pause[];
  /** The servers that could not be read; `undefined` if there are none. */
  readonly unreachable: readonly string[] | undefined;
}

export async function audit(options: AuditOptions): Promise<number> {
  const connections = await openConnections(options);
  await requireScan(connections);
  const result: AuditResult = {
    looked: 0,
    complete: true,
    locks: new Map(),
    findings: [],
    held: [],
    overloads: new Map(),
    pauses: new Map(),
  };
  await checkShards(connections);
  const failed = unreachableShards(connections);
  for (const server of servers(connections)) {
    if (connections.length === 1 || server.redis.status === 'ready')
      await auditServer(server, connections, options, result).catch((error: unknown) => {
        tolerate(error, connections);
        failed.push(server.display);
      });
    else {
      note(`${server.display} is unreachable; its keys were not scanned`, options.json);
      result.complete = false;
    }
  }
  const { looked, complete, locks } = result;
  const notes = await longHolds(connections, result.held);
  const needsPrefix = options.prefix === undefined ? !complete : looked === 0;
  const prefixes = needsPrefix ? await prefixesInUse({ connections }) : [];
  for (const { client } of connections) client.disconnect();
  const never = result.findings.filter(({ severity, sure }) => severity === 'never' && sure !== 'possible');
  const shown = result.findings.filter(({ sure }) => options.all || sure !== 'possible').sort(worstFirst);
  const hidden = result.findings.length - shown.length;
  const overloaded = [...result.overloads.values()].sort((a, b) => b.waiting - a.waiting);
  const unreachable = failed.length > 0 ? failed : undefined;
  const report: Report = {
    looked,
    complete: complete && !unreachable,
    locks,
    findings: shown,
    hidden,
    notes,
    overloaded,
    paused: [...result.pauses.values()].sort((a, b) => b.waiting - a.waiting),
    unreachable,
  };
  if (options.json) process.stdout.write(jsonDocument({ ...report, locks: Object.fromEntries(locks) }));
  else process.stdout.write(text(report, never.length, options));
  if (needsPrefix && (prefixes.length > 0 || !(complete || options.json)))
    note(`to audit the locks of one application, ${passPrefixText(prefixes)}`, options.json);
  requireAllServers(unreachable);
  return never.length > 0 ? EXIT.found : EXIT.ok;
}

async function auditServer(
  { redis, display }: Server,
  connections: readonly Connection[],
  options: AuditOptions,
  result: AuditResult,
): Promise<void> {
  // Since Redis 7.2: keeps our reads from resetting idle times.
  const noTouch = (await redis.call('CLIENT', 'NO-TOUCH', 'ON').catch(() => {})) === 'OK';
  const rules: Rules = { nowMs: await serverNowMs(redis), maxTtlMs: options.maxTtl };
  const observer = { redis, noTouch, isSuspect: (contents: Contents) => isSuspect(contents, rules) };
  const total = await keyCount(redis);
  const seen = new Set<string>();
  const scan = async (pattern: string): Promise<number> => {
    using progress = new Progress(display, total, options.json === true);
    let found = 0;
    const bounds = { pattern, maxKeys: options.sample, withinMs: Number.POSITIVE_INFINITY };
    const { cut } = await scanKeys(redis, bounds, async (keys, page) => {
      found += keys.length;
      const fresh = [...new Set(keys)].filter((key) => !seen.has(key));
      for (const key of fresh) seen.add(key);
      result.looked += fresh.length;
      const ours = await auditKeys(redis, await observe(observer, fresh, page), rules, result);
      result.held.push(...(await heldLocks({ redis, connections }, ours, MIN_LONG_HOLD_MS)));
      const unscanned = pattern === '*' ? [] : ours.flatMap(({ key }) => possibleHelperKeys(key));
      const helpers = [...fresh, ...unscanned];
      for (const one of await overloadsAmong({ redis, connections }, helpers))
        result.overloads.set(one.key, one);
      for (const one of await pausesAmong({ redis, connections }, helpers)) result.pauses.set(one.key, one);
      progress.update(page.looked);
    });
    result.complete &&= cut === undefined;
    return found;
  };
  for (const prefix of options.prefix ?? ['']) {
    const found = await scan(`${escapeGlob(prefix)}*`);
    // Treat `--prefix 'lock:*'` as a glob if no key has that literal prefix.
    if (found === 0 && /[*?[]/.test(prefix)) await scan(prefix);
  }
}

/** Returns the keys that are Holdfast's locks. */
async function auditKeys(
  redis: Redis,
  observed: readonly Observed[],
  rules: Rules,
  result: AuditResult,
): Promise<Observed[]> {
  const ours: Observed[] = [];
  for (const one of observed) {
    const { library, findings } = classify(one, rules);
    if (library !== undefined) result.locks.set(library, (result.locks.get(library) ?? 0) + 1);
    if (library === 'Holdfast') ours.push(one);
    result.findings.push(...findings);
  }
  result.findings.push(...(await deadQueues(redis, observed)));
  return ours;
}

/** Uses the server's clock, because the local one may be wrong. */
async function serverNowMs(redis: Redis): Promise<number> {
  const [seconds] = await redis.time();
  return Number(seconds) * 1_000;
}

const CONFIDENCE_ORDER = { certain: 0, likely: 1, possible: 2 } as const;

function worstFirst(a: Finding, b: Finding): number {
  if (a.severity !== b.severity) return a.severity === 'never' ? -1 : 1;
  return CONFIDENCE_ORDER[a.sure] - CONFIDENCE_ORDER[b.sure] || (a.key < b.key ? -1 : 1);
}

function text(report: Report, never: number, options: AuditOptions): string {
  const end =
    report.looked === 0 && !report.unreachable ? [warn(noKeys(report, options))] : summary(report, never);
  return [
    ...report.findings.flatMap(block),
    ...report.overloaded.flatMap(overloadBlock),
    ...report.paused.flatMap(pauseBlock),
    ...report.notes.flatMap(longHoldBlock),
    ...end,
    '',
  ].join('\n');
}

/** An empty scan must not read like a clean bill of health. */
function noKeys({ complete }: Report, { prefix, sample }: AuditOptions): string {
  if (prefix === undefined) return 'Nothing to audit: the database is empty.';
  const where = complete ? '' : ` among the first ${sample}; raise --sample to scan more`;
  return `Nothing to audit: no key starts with ${prefix.map(visible).join(' or ')}${where}.`;
}

function block({ key, type, problem, severity, sure, what, ttlMs, idleMs, why, todo }: Finding): string[] {
  const mark = severity === 'never' ? bad('NEVER EXPIRES') : warn('RISK');
  const expiry = ttlMs === undefined ? 'no expiry' : `expires in ${formatDuration(ttlMs)}`;
  const idle = idleMs === undefined ? '' : `, idle ${formatDuration(idleMs)}`;
  return [
    `${mark}  ${bold(visible(key))}  ${dim(`(${type}, ${expiry}${idle})`)}`,
    `  ${problem}, ${sure}: ${what}`,
    `  why: ${why}`,
    `  fix: ${todo}`,
    '',
  ];
}

function summary(report: Report, never: number): string[] {
  const { looked, complete, locks, findings, hidden, notes, overloaded, paused, unreachable } = report;
  const shown = findings.length;
  const libraries = [...locks].map(([library, count]) => `${count} ${libraryLabel(library)}`).join(', ');
  const why = unreachable ? `could not read ${unreachable.join(', ')}` : 'raise --sample to scan more';
  const more = complete ? '' : ` (incomplete; ${why})`;
  return [
    `Scanned ${looked} ${looked === 1 ? 'key' : 'keys'}${more}: ${libraries || 'no locks found'}.`,
    ...([...locks.keys()].some(canMigrate)
      ? ['To migrate these locks to Holdfast, see docs/stack/migrating.md.']
      : []),
    ...(hidden > 0
      ? [
          `${hidden} low-confidence ${hidden === 1 ? 'finding' : 'findings'} hidden; use --all to show everything.`,
        ]
      : []),
    ...(never > 0 ? [bad(`${never} will never expire.`)] : []),
    ...(never === 0 && shown > 0 && notes.length === 0 && !unreachable
      ? [good('All confirmed locks will expire.')]
      : []),
    ...(notes.length > 0
      ? [
          warn(
            `${notes.length} ${notes.length === 1 ? 'lock has' : 'locks have'} been held for a long time, and may be hung.`,
          ),
        ]
      : []),
    ...(overloaded.length > 0
      ? [warn(`${overloaded.length} ${overloaded.length === 1 ? 'lock is' : 'locks are'} overloaded.`)]
      : []),
    ...(paused.length > 0
      ? [
          warn(
            `${paused.length} ${paused.length === 1 ? 'semaphore is' : 'semaphores are'} paused while callers wait.`,
          ),
        ]
      : []),
    ...(shown + hidden + notes.length + overloaded.length + paused.length === 0 &&
    locks.size > 0 &&
    !unreachable
      ? [good('No problems found.')]
      : []),
  ];
}
