/** Reviews files together, and turns the verdicts into findings and an inventory. */

import { diagramCommand } from './diagram-command.ts';
import { findFiles } from './files/find.ts';
import { mayUseFrameworkCache } from './files/framework.ts';
import type { Unlisted } from './files/list.ts';
import { load, type Source } from './files/load.ts';
import { namesMentioned } from './files/mentions.ts';
import type { Skipped } from './files/read.ts';
import type { DetailedFinding, InventoryEntry } from './finding.ts';
import { readableKey } from './inventory/keys.ts';
import { groupBy } from './multimap.ts';
import { review } from './review.ts';
import { clientOf } from './rules/detect-client.ts';
import type { Confidence } from './rules/fault.ts';
import { wholeSemaphore } from './rules/fixes.ts';
import { hasLiteral } from './rules/hold.ts';
import type { Verdict } from './rules/judge.ts';
import { partsOf, withoutMarkup } from './rules/markup.ts';
import type { Violation } from './rules/rule.ts';
import { RULES } from './rules/rules.ts';
import { guessedTtl, type Ttl, ttlOf } from './rules/ttl.ts';
import { misspeltLines, silenceOf } from './silence/comments.ts';
import { commentsOnEntry, commentsOnUnread, type DoubtComment } from './silence/doubts.ts';
import type { Language } from './syntax/code.ts';
import { REDIS, REDIS_BY_NAME } from './vocabulary.ts';

export interface Scan {
  readonly findings: readonly DetailedFinding[];
  /** The findings in tests and examples, unless `includeTests` adds them to `findings`. */
  readonly inTests: readonly DetailedFinding[];
  readonly includeTests: boolean;
  readonly silenced: readonly DetailedFinding[];
  readonly silencedDoubts: readonly DoubtComment[];
  readonly inventory: readonly InventoryEntry[];
  readonly files: number;
  readonly lines: number;
  readonly skipped: ReadonlyMap<Skipped, readonly string[]>;
  /** Files with a syntax error in code that may concern a lock. */
  readonly broken: readonly string[];
  /** For a broken or skipped file, the lines to look at, if they are known. */
  readonly unreadLines: ReadonlyMap<string, readonly number[]>;
  /** The folders of third-party code that were skipped. */
  readonly vendored: readonly string[];
  /** The other folders that were skipped, by reason. */
  readonly unlisted: ReadonlyMap<Unlisted, readonly string[]>;
  /** Comments that would silence a finding or a doubt if they gave a reason. */
  readonly missingReasons: readonly string[];
  /** `file:line` of the comments that silence nothing, because they are misspelt. */
  readonly misspelt: readonly string[];
}

export type Progress = (phase: 'reading' | 'analysing', done: number, all: number) => void;

interface ScanOptions {
  readonly exclude?: readonly string[];
  readonly includeTests?: boolean;
  readonly progress?: Progress;
}

export async function scan(
  paths: readonly string[],
  { exclude = [], includeTests = false, progress }: ScanOptions = {},
): Promise<Scan> {
  const { files, unsupported, vendored, ignored, unlisted } = await findFiles(paths, exclude);
  const { sources, lines, skipped, unreadLines, usesDjango } = await load(files, unsupported, (done) =>
    progress?.('reading', done, files.length),
  );
  const byPath = new Map(sources.map((source) => [source.path, source]));
  let analysed = 0;
  // Analysed separately, so that a mock does not resolve a call in production code, and a test's cleanup is
  // not mistaken for a release.
  const reviewed = groupBy(sources, ({ context }) => context)
    .flatMap((group) =>
      reviewSources(group, usesDjango, () => progress?.('analysing', analysed++, sources.length)),
    )
    .map((verdict) => unlessDisowned(verdict, byPath));
  const calledElsewhere = namesMentioned(
    reviewed.flatMap(({ untakenIn = [] }) => untakenIn),
    [
      ...files.filter(({ path, context }) => context === undefined && !byPath.has(path)),
      ...unsupported.map((path) => ({ path, named: false })),
    ],
  );
  const verdicts = withoutExplained(reviewed.map((one) => unlessUntaken(one, byPath, calledElsewhere))).sort(
    byLocation,
  );
  progress?.('analysing', sources.length, sources.length);

  const [findings, inTests, silenced]: [DetailedFinding[], DetailedFinding[], DetailedFinding[]] = [
    [],
    [],
    [],
  ];
  const missingReasons: string[] = [];
  const command = diagramCommand(paths, exclude, includeTests);
  for (const found of violationsOf(verdicts.map((one) => withLatent(one, byPath)))) {
    const source = byPath.get(found.file) as Source;
    const shown = explained(found, source, sources, command);
    const silence = silenceFor(found, byPath);
    if (silence?.reason) silenced.push({ ...shown, silenced: silence.reason });
    else (source.context && !includeTests ? inTests : findings).push(shown);
    if (silence?.reason === '') missingReasons.push(`${found.file}:${found.line}`);
  }
  const comments = commentsOnUnread(unreadLines);
  const inventory = verdicts.map((verdict): InventoryEntry => {
    const source = byPath.get(verdict.file) as Source;
    const entry = entryOf(verdict, source);
    const own = commentsOnEntry(entry, source.text);
    comments.push(...own);
    const reason = own.find((one) => one.reason)?.reason;
    return { ...entry, ...(reason && { silenced: reason }) };
  });
  for (const { file, line, reason } of comments) if (reason === '') missingReasons.push(`${file}:${line}`);
  const broken = sources.filter((source) => source.brokenLines.length > 0).map(({ path }) => path);
  return {
    findings,
    inTests,
    includeTests,
    silenced,
    silencedDoubts: comments.filter(({ reason }) => reason),
    inventory,
    files: files.length,
    lines,
    skipped: ignored.length > 0 ? new Map([...skipped, ['in .gitignore', ignored]]) : skipped,
    broken,
    unreadLines,
    vendored,
    unlisted,
    missingReasons,
    misspelt: sources.flatMap(({ path, text }) => misspeltLines(text).map((line) => `${path}:${line}`)),
  };
}

function reviewSources(sources: readonly Source[], usesDjango: boolean, onUnit: () => void): Verdict[] {
  const project = {
    units: sources.flatMap(({ unit }) => unit ?? []),
    redisFiles: new Set(
      sources.filter(({ text }) => REDIS.test(text) || COMMANDS.test(text)).map(({ path }) => path),
    ),
    namingRedis: new Set(sources.filter(({ text }) => REDIS_BY_NAME.test(text)).map(({ path }) => path)),
    frameworkFiles: new Set(
      sources
        .filter(({ language, text }) => mayUseFrameworkCache(language, text, usesDjango))
        .map(({ path }) => path),
    ),
    luaFiles: new Map(
      sources.filter(({ language }) => language === 'lua').map(({ path, text }) => [path, text]),
    ),
  };
  return review(project, sources, onUnit);
}

/** Commands that identify Redis in a file that does not mention it. */
const COMMANDS =
  /\b(setnx|p?setex|getset|p?expire|[zs]add|zrem|b?[lr]pop|spop|(in|de)cr(by)?|evalsha)\(|['"]nx['"]|\bnx[:=]/i;

function silenceFor(found: Violation, byPath: ReadonlyMap<string, Source>): ReturnType<typeof silenceOf> {
  const at = ({ file, line }: Pick<Violation, 'file' | 'line'>) =>
    silenceOf(byPath.get(file)?.text.split('\n') ?? [], line, found.fault);
  return at(found) ?? (found.forwardedAt && at(found.forwardedAt));
}

/** A comment that silences a possible lock outweighs a verdict that rests on the text alone. */
function unlessDisowned(verdict: Verdict, byPath: ReadonlyMap<string, Source>): Verdict {
  const { isJudgedByText, file, line, note = '', ...rest } = verdict;
  if (!isJudgedByText || !silenceOf(byPath.get(file)?.text.split('\n') ?? [], line, 'possible-lock')?.reason)
    return verdict;
  return {
    ...rest,
    file,
    line,
    status: 'not-understood',
    reason: note,
    priority: 'low',
    violations: [],
    latent: [],
  };
}

/**
 * An acquire without an expiry that no caller reaches is only a possible lock. If a comment silences its
 * finding, it stays one, so that the comment keeps its effect.
 *
 * @param calledElsewhere the functions that may have a caller in a file that was not parsed
 */
function unlessUntaken(
  verdict: Verdict,
  byPath: ReadonlyMap<string, Source>,
  calledElsewhere: ReadonlySet<string>,
): Verdict {
  const isUntaken = verdict.untakenIn?.every((name) => !calledElsewhere.has(name));
  const endless = isUntaken && verdict.violations.find(({ fault }) => fault === 'no-expiry');
  if (!endless || silenceFor(endless, byPath)?.reason) return verdict;
  const { note: _, ...rest } = verdict;
  return {
    ...rest,
    status: 'not-understood',
    reason: 'it sets no expiry, but is in a branch that no caller in the reviewed files takes',
    priority: 'high',
    timeout: 'unknown',
    violations: [],
    latent: [],
  };
}

/** A line with a finding has been understood, so it is not also a possible lock. */
function withoutExplained(verdicts: readonly Verdict[]): Verdict[] {
  const explained = new Set(
    verdicts.flatMap(({ violations }) => violations.map(({ file, line }) => `${file}:${line}`)),
  );
  return verdicts.filter(
    ({ status, file, line }) => status !== 'not-understood' || !explained.has(`${file}:${line}`),
  );
}

/** Whoever silences `no-expiry` ends the lock in another way, so it can change hands after all. */
function withLatent(verdict: Verdict, byPath: ReadonlyMap<string, Source>): Verdict {
  const { violations, latent = [] } = verdict;
  const isSilenced = violations.some((one) => one.fault === 'no-expiry' && silenceFor(one, byPath)?.reason);
  if (!isSilenced) return verdict;
  return { ...verdict, violations: [...violations, ...latent.map((one) => ({ ...one, inferred: true }))] };
}

type Found = Violation & { readonly sure: Confidence; readonly verdict: Verdict };

/** Deduplicated, since several locks may share a release. */
function violationsOf(verdicts: readonly Verdict[]): Found[] {
  const all = verdicts.flatMap((verdict) =>
    verdict.violations.map(
      (one): Found => ({
        ...one,
        verdict,
        sure: verdict.status === 'judged' && !one.inferred ? verdict.sure : 'likely',
      }),
    ),
  );
  return groupBy(all, ({ file, line, fault }) => `${file}:${line} ${fault}`)
    .map((same): Found => (same.some(isCertain) ? same[0] : { ...same[0], sure: 'likely' }))
    .sort(byLocation);
}

const isCertain = ({ sure, isUntraced, verdict }: Found): boolean =>
  sure === 'certain' && !isUntraced && !verdict.isUntraced;

function byLocation(a: Pick<Violation, 'file' | 'line'>, b: Pick<Violation, 'file' | 'line'>): number {
  return a.file === b.file ? a.line - b.line : a.file < b.file ? -1 : 1;
}

function entryOf(verdict: Verdict, { context }: Source): InventoryEntry {
  const { file, line, status, kind, key, timeout, note, check, via, violations } = verdict;
  const faults = [...new Set(violations.map(({ fault }) => fault))];
  return {
    file,
    line,
    status,
    kind,
    key: readableKey(key),
    timeout,
    faults,
    ...(verdict.status !== 'judged' && { reason: verdict.reason }),
    ...(verdict.priority && { priority: verdict.priority }),
    ...(note && { note }),
    ...(check && status === 'judged' && timeout === 'unknown' && { check }),
    ...(via && { via }),
    ...(context && { context }),
  };
}

/** A renewal keeps its own expiry. A guess is only for code that names none. */
function ttlFor({ fault, event, verdict }: Found, language: Language): Ttl {
  if (fault === 'blind-renew') return ttlOf(event?.expiry, language);
  // Some caller passes no expiry, so a variable that stands for it would be empty again.
  const isEndless = verdict.timeout === 'no' && verdict.client === undefined;
  return isEndless && !/^\d+$/.test(verdict.expiry?.amount ?? '')
    ? guessedTtl(language)
    : ttlOf(verdict.expiry, language);
}

const CONTEXT_LINES = 1;

function explained(found: Found, source: Source, project: readonly Source[], shown: string): DetailedFinding {
  const { file, line, fault, sure, key, verdict, variant } = found;
  const { text, language, context } = source;
  const rule = RULES[fault];
  const { title, why, fix: ofLock, shown: diagram } = { ...rule, ...(variant && rule.variants?.[variant]) };
  const client = verdict.client ?? clientOf(source, line, project);
  const ttl = ttlFor(found, language);
  const fix =
    verdict.kind === 'lock' && ofLock
      ? ofLock(client, ttl, verdict.library)
      : wholeSemaphore(client, ttl, [...new Set(verdict.limited?.map(readableKey))]);
  const from = Math.max(1, line - CONTEXT_LINES);
  const code = text
    .split('\n')
    .slice(from - 1, line + CONTEXT_LINES)
    .map((one, i) => ({ line: from + i, text: one }));
  return {
    file,
    line,
    fault,
    sure,
    key: readableKey(hasLiteral(key) ? key : verdict.key),
    lock: `${verdict.file}:${verdict.line}`,
    title,
    why,
    fix: withoutMarkup(fix),
    fixParts: partsOf(fix),
    shown,
    scenario: diagram?.scenario,
    ...(context && { context }),
    code,
  };
}
