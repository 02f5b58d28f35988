/** Runs one transaction through MULTI and through `transact`, from the same data, and compares the two. */

import { setTimeout as sleep } from 'node:timers/promises';
import { inspect, isDeepStrictEqual } from 'node:util';
import { ConnectionError, GuardedWriteError, type Holdfast } from '../../src/index.ts';
import { ALWAYS_REFUSED, type Setting, TOLERATED } from './differences.ts';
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
const MAY_REMOVE_KEY = /^(RENAME|COPY|DELIFEQ|H\w*DEL|\w+(POP|REM|TRIM|MOVE)|EXPIRE \S+ 0)/i;

export async function compare(holdfast: Holdfast, tx: Transaction, setting: Setting): Promise<Comparison> {
  if (tx.expiring !== undefined) return compareExpiring(holdfast, tx, tx.expiring, setting);
  const { reference } = setting;
  const expected = await throughMulti(tx, setting);
  await reference.reset(tx.initial);
  const actual = {
    ...(await throughTransact(holdfast, tx, () => reference.interfere(tx.meanwhile))),
    ...(await reference.dump()),
  };
  if (!isTolerated(expected, actual, tx, setting))
    return against(tx, await withKeptExpiries(tx, expected, actual, setting), actual);
  if (actual.outcome !== 'refused') return { expected, actual, difference: undefined };
  const started = actual.replies ? tx : { ...tx, reads: [], meanwhile: [] };
  const untouched = await throughMulti({ ...started, writes: [] }, setting);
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

/**
 * MULTI leaves a key without an expiry if it was deleted after the reads, and a write has created it again.
 * `transact` has to give it the old expiry if the key would have had an expiry without the deletion.
 */
async function withKeptExpiries(
  tx: Transaction,
  multi: Result,
  actual: Result,
  setting: Setting,
): Promise<Result> {
  if (tx.meanwhile.length === 0) return multi;
  const atReads = await throughMulti({ ...tx, meanwhile: [], writes: [] }, setting);
  const atWrites = await throughMulti({ ...tx, writes: [] }, setting);
  const undisturbed = await throughMulti({ ...tx, meanwhile: [] }, setting);
  // Either result will do if a write fails on the old value, or if that value decides whether the key survives.
  const isGuide =
    undisturbed.outcome === 'applied' &&
    !tx.writes.some(({ words }) => MAY_REMOVE_KEY.test(words.map(({ text }) => text).join(' ')));
  const expiries = { ...multi.expiries };
  for (const [key, old] of Object.entries(atReads.expiries)) {
    if (key in atWrites.data || !(key in multi.data) || key in expiries) continue;
    const isKept = isGuide ? key in undisturbed.expiries : actual.expiries[key] === old;
    if (isKept) expiries[key] = old;
  }
  return { ...multi, expiries };
}

/** An expiry counts as a deletion, and a key that keeps its short expiry is gone in the end. */
async function compareExpiring(
  holdfast: Holdfast,
  tx: Transaction,
  key: string,
  setting: Setting,
): Promise<Comparison> {
  const { reference } = setting;
  const expiry = () => sleep(SHORT_LIFE_MS + 5);
  await reference.reset(tx.initial);
  await reference.send('PEXPIRE', key, SHORT_LIFE_MS);
  const answer = await throughTransact(
    holdfast,
    tx,
    tx.meanwhile.length > 0 ? () => reference.interfere(tx.meanwhile) : expiry,
  );
  await expiry();
  const actual = { ...answer, ...(await reference.dump()) };

  const onKey = (name: string, ...args: number[]): Command => ({
    words: [{ text: name }, { text: key, role: 'key' }, ...args.map((text) => ({ text }))],
    kind: 'valid',
    isObject: false,
  });
  const initial = actual.replies?.[0] === 0 ? [] : [...tx.initial, onKey('EXPIRE', LONG_LIFE.seconds)];
  const slow = { ...tx, initial, meanwhile: [onKey('DEL')] };
  const multi = await throughMulti(slow, setting);
  if (isTolerated(multi, actual, tx, setting)) return { expected: multi, actual, difference: undefined };
  const gone = Object.keys(multi.data).filter((one) => !(one in actual.data));
  const expiries = Object.fromEntries(gone.map((one) => [one, LONG_LIFE.dumped]));
  const expected = await withKeptExpiries(slow, multi, { ...actual, expiries }, setting);
  const hasExpired = Object.values(expected.expiries).includes(LONG_LIFE.dumped);
  return against(tx, hasExpired ? { ...expected, data: {}, expiries: {} } : expected, actual);
}

async function throughMulti(
  { initial, reads, meanwhile, writes }: Transaction,
  setting: Setting,
): Promise<Result> {
  const { reference } = setting;
  const [forReads, forWrites] = [
    await refusalOf(reads, setting, false),
    await refusalOf(writes, setting, true),
  ];
  await reference.reset(initial);
  let answer: Answer = { outcome: 'refused', error: forReads };
  if (!forReads)
    answer = await reference.run(reads, () => reference.interfere(meanwhile), forWrites ? [] : writes);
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
  pause: () => Promise<unknown>,
): Promise<Answer> {
  let replies: readonly unknown[] | undefined;
  const lock = holdfast.lock(`${TAG}:a`, { reentrant: under === 'reentrant' });
  const transact = () =>
    (under === 'all' ? holdfast.all([`${TAG}:a`, `${TAG}:b`]) : lock).transact(
      reads.map(asWritten),
      async (read, tx) => {
        replies = read;
        await pause();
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
    `seed ${tx.seed}, under: ${tx.under}${tx.expiring ? `, ${tx.expiring} has a short life` : ''}`,
    `initial:  ${tx.initial.map(({ words }) => words.map(({ text }) => text).join(' ')).map(show)}`,
    `reads:    ${show(tx.reads.map(asWritten))}`,
    `others:   ${show(tx.meanwhile.map(asWritten))}`,
    `writes:   ${show(tx.writes.map(asWritten))}`,
    `expected: ${result(expected)}`,
    `transact: ${result(actual)}`,
  ].join('\n    ');
}
