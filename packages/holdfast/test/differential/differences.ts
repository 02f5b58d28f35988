/**
 * Every known difference between `transact` and MULTI, apart from the expiries that `compare.ts` expects it
 * to keep. The manual has to list each of them, and any other difference fails the test.
 */
import { type Command, TAG, type Transaction } from './generate.ts';
import type { Answer, Reference } from './reference.ts';

export interface Setting {
  readonly reference: Reference;
  readonly majorVersion: number;
  readonly isCluster: boolean;
  /** Whether the user has only the documented permissions and some for data, and so lacks COMMAND. */
  readonly isMinimalUser: boolean;
}

/** The restricted users may read this key, but not write it. */
export const READ_ONLY_KEY = `${TAG}:readable`;

type Applies = (command: Command, setting: Setting, isWrite: boolean) => boolean | Promise<boolean>;

/** `transact` refuses the whole transaction for these commands, whatever MULTI does. */
export const ALWAYS_REFUSED: Record<string, Applies> = {
  'a command that changes the state of the connection': ({ kind }) => kind === 'stateful',
  "in a Cluster, a key without the lock's hash tag": ({ words }, { isCluster }) =>
    isCluster && words.some(({ text, role }) => role !== undefined && !String(text).includes(TAG)),
  'among the writes XREAD with BLOCK, and without COMMAND any blocking command': (
    { kind, words },
    { isMinimalUser },
    isWrite,
  ) =>
    isWrite &&
    kind === 'doubtful' &&
    (words.some(({ text }) => /^BLOCK$/i.test(String(text))) ||
      (isMinimalUser && /^(B[LRZ]|WAIT)/i.test(String(words[0]?.text)))),
  // Last, because it tries the command, which must not have a key of another slot.
  'a command that scripts cannot run': (command, { reference }) =>
    command.kind === 'doubtful' && reference.isBarredFromScripts(command),
};

type Tolerates = (multi: Answer, transact: Answer, tx: Transaction, setting: Setting) => boolean;

/** `transact` may do either this or what MULTI does. After a refusal, nothing may have been written. */
export const TOLERATED: Record<string, Tolerates> = {
  'it refuses a malformed command that MULTI lets fail alone': ({ failed = [] }, { outcome }, { writes }) =>
    outcome === 'refused' && failed.some((i) => writes[i]?.kind === 'malformed'),
  'it needs write permission for a key that is only read': (_, { outcome }, { reads, writes }) =>
    outcome === 'refused' &&
    [...reads, ...writes].some(({ words }) => words.some(({ text }) => text === READ_ONLY_KEY)),
  'before Redis 7.0, a script cannot check permissions in advance': (multi, transact, _, { majorVersion }) =>
    majorVersion < 7 &&
    multi.outcome === 'refused' &&
    /^NOPERM .*(command|channel)/.test(multi.error?.message ?? '') &&
    transact.outcome === 'partial',
  'before Redis 7.0, commands cannot be checked in advance without COMMAND': (multi, transact, _, setting) =>
    setting.majorVersion < 7 &&
    setting.isMinimalUser &&
    multi.outcome === 'refused' &&
    /unknown command|wrong number|scripts cannot run/.test(multi.error?.message ?? '') &&
    transact.outcome === 'partial',
};
