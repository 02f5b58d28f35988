/** Runs one transaction through MULTI and through `transact`, from the same data, and compares the two. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { eventually } from '../../../testkit/src/index.ts';
import { ConnectionError, GuardedWriteError, type Holdfast } from '../../src/index.ts';
import {
  AFTER_AN_EXPIRY,
  ALWAYS_REFUSED,
  hasKeyWithoutExpiry,
  type Setting,
  TOLERATED,
} from './differences.ts';
import { asWritten, type Command, nameOf, TAG, type Transaction } from './generate.ts';
import type { Answer, Result } from './reference.ts';

export interface Comparison {
  readonly expected: Result;
  readonly actual: Result;
  /** The kind of difference, if there is one. */
  readonly difference: string | undefined;
}

/** If the reads come later than this, they miss the key, which is a valid case too. */
const SHORT_LIFE_MS = 25;
/** Stands for that short life under MULTI. No generated command sets this expiry. */
const LONG_LIFE = { seconds: 99 * 3_600, dumped: 'in 99 h' };

export async function compare(holdfast: Holdfast, tx: Transaction, setting: Setting): Promise<Comparison> {
  if (tx.expiring !== undefined) return compareExpiring(holdfast, tx, tx.expiring, setting);
  const { reference } = setting;
  const expected = await throughMulti(tx, setting);
  await reference.reset(tx.initial);
  const actual = { ...(await throughTransact(holdfast, tx)), ...(await reference.dump()) };
  if (!isTolerated(expected, actual, tx, setting)) return against(tx, expected, actual);
  if (actual.outcome !== 'refused') return { expected, actual, difference: undefined };
  const untouched = await throughMulti({ ...tx, reads: actual.replies ? tx.reads : [], writes: [] }, setting);
  return against(
    tx,
    { ...untouched, outcome: 'refused', replies: actual.replies && untouched.replies },
    actual,
  );
}

function isTolerated(expected: Result, actual: Result, tx: Transaction, setting: Setting): boolean {
  return Object.values(TOLERATED).some((tolerates) => tolerates(expected, actual, tx, setting));
}

function against(tx: Transaction, expected: Result, actual: Result): Comparison {
  return { expected, actual, difference: differenceOf(tx, expected, actual) };
}

/** The result has to be that of a MULTI just before the expiry, or just after it if the reads came late. */
async function compareExpiring(
  holdfast: Holdfast,
  tx: Transaction,
  key: string,
  setting: Setting,
): Promise<Comparison> {
  const { reference } = setting;
  const after = await throughMulti({ ...tx, initial: [] }, setting);
  const words = [{ text: 'EXPIRE' }, { text: key, role: 'key' as const }, { text: LONG_LIFE.seconds }];
  const initial = [...tx.initial, { words, kind: 'valid' as const, isObject: false }];
  const early = await throughMulti({ ...tx, initial }, setting);
  const hasExpired = Object.values(early.expiries).includes(LONG_LIFE.dumped);
  const before = hasExpired ? { ...early, data: {}, expiries: {} } : early;

  await reference.reset(tx.initial);
  await reference.send('PEXPIRE', key, SHORT_LIFE_MS);
  const expiry = () =>
    eventually(async () => (await reference.send('EXISTS', key)) === 0, { withinMs: 60_000 });
  const answer = await throughTransact(holdfast, tx, expiry);
  // An expiry that was restored may be a moment away.
  await eventually(
    async () => {
      const ttlMs = Number(await reference.send('PTTL', key));
      return ttlMs < 0 || ttlMs > SHORT_LIFE_MS;
    },
    { withinMs: 60_000 },
  );
  const actual = { ...answer, ...(await reference.dump()) };

  if (isTolerated(before, actual, tx, setting)) return { expected: before, actual, difference: undefined };
  if (isDeepStrictEqual(actual.replies, after.replies)) return against(tx, after, actual);
  for (const alternative of Object.values(AFTER_AN_EXPIRY)) {
    const result = alternative(before, after, setting);
    const comparison = result && against(tx, { ...result, replies: before.replies }, actual);
    if (comparison && comparison.difference === undefined) return comparison;
  }
  if (actual.outcome === before.outcome && hasKeyWithoutExpiry(actual) && !hasKeyWithoutExpiry(before))
    return { expected: before, actual, difference: 'an expired key has come back without an expiry' };
  return against(tx, before, actual);
}

async function throughMulti({ initial, reads, writes }: Transaction, setting: Setting): Promise<Result> {
  const { reference } = setting;
  const [forReads, forWrites] = [
    await refusalOf(reads, setting, false),
    await refusalOf(writes, setting, true),
  ];
  await reference.reset(initial);
  let answer: Answer = { outcome: 'refused', error: forReads };
  if (!forReads) answer = await reference.run(reads, forWrites ? [] : writes);
  if (forWrites && answer.replies) answer = { ...answer, outcome: 'refused', error: forWrites };
  return { ...answer, ...(await reference.dump()) };
}

async function refusalOf(
  commands: readonly Command[],
  setting: Setting,
  isWrite: boolean,
): Promise<Error | undefined> {
  for (const command of commands)
    for (const [what, applies] of Object.entries(ALWAYS_REFUSED))
      if (await applies(command, setting, isWrite)) return new Error(what);
  return undefined;
}

async function throughTransact(
  holdfast: Holdfast,
  { reads, writes, under }: Transaction,
  pause?: () => Promise<unknown>,
): Promise<Answer> {
  let replies: readonly unknown[] | undefined;
  const lock = holdfast.lock(`${TAG}:a`, { reentrant: under === 'reentrant' });
  const transact = () =>
    (under === 'all' ? holdfast.all([`${TAG}:a`, `${TAG}:b`]) : lock).transact(
      reads.map(asWritten),
      async (read, tx) => {
        replies = read;
        await pause?.();
        tx.write(...writes.map(asWritten));
      },
    );
  try {
    await (under === 'reentrant' ? lock.use(transact) : transact());
    return { outcome: 'applied', replies };
  } catch (thrown) {
    const error = thrown as Error;
    if (!(error instanceof GuardedWriteError))
      return { outcome: error instanceof ConnectionError ? 'unknown' : 'refused', replies, error };
    const failed = error.replies.flatMap((reply, i) => (reply instanceof Error ? [i] : []));
    return { outcome: 'partial', replies, failed, error };
  }
}

/** The members of a set come in no particular order. */
function ordered(reads: readonly Command[], { replies }: Answer): unknown {
  return replies?.map((reply, i) => {
    const isSet = /^S(MEMBERS|INTER|UNION|DIFF)$/.test(nameOf(reads[i] as Command));
    return isSet && Array.isArray(reply) ? [...reply].sort() : reply;
  });
}

/** The reason without the names in it, so that differences of one kind are counted together. */
function reasonOf({ error }: Answer): string {
  const message = error?.message ?? '';
  const known = /wrong number of arguments|unknown (sub)?command|^(?!ERR)[A-Z]{5,}/.exec(message);
  return known?.[0] ?? (message.startsWith('ERR') ? 'ERR' : message);
}

function differenceOf({ reads }: Transaction, expected: Result, actual: Result): string | undefined {
  if (actual.outcome !== expected.outcome)
    return `${actual.outcome} instead of ${expected.outcome}${expected.error ? ` (${reasonOf(expected)})` : ''}`;
  if (!isDeepStrictEqual(ordered(reads, actual), ordered(reads, expected))) return 'other replies';
  if (!isDeepStrictEqual(actual.failed ?? [], expected.failed ?? [])) return 'other writes have failed';
  for (const part of ['data', 'expiries', 'messages'] as const)
    if (!isDeepStrictEqual(actual[part], expected[part])) return `other ${part}`;
  // A `TypeError` is about the call itself, and the function does not run after a refused read.
  const needsToSay = actual.outcome === 'refused' && actual.replies && !(actual.error instanceof TypeError);
  if (needsToSay && !/nothing was written/i.test(actual.error?.message ?? ''))
    return 'the error does not say that nothing was written';
  return undefined;
}

export function describeComparison(tx: Transaction, { expected, actual }: Comparison): string {
  const show = (value: unknown) => inspect(value, { depth: null, breakLength: Infinity, compact: true });
  const result = ({ error, ...rest }: Result) => show({ ...rest, ...(error && { error: String(error) }) });
  return [
    `seed ${tx.seed}, under: ${tx.under}${tx.expiring ? `, ${tx.expiring} expires after the reads` : ''}`,
    `initial:  ${tx.initial.map(({ words }) => words.map(({ text }) => text).join(' ')).map(show)}`,
    `reads:    ${show(tx.reads.map(asWritten))}`,
    `writes:   ${show(tx.writes.map(asWritten))}`,
    `expected: ${result(expected)}`,
    `transact: ${result(actual)}`,
  ].join('\n    ');
}
