/**
 * Every known difference between `transact` and MULTI. The manual has to list each of them, and any other
 * difference fails the test.
 */
import { type Command, TAG } from './generate.ts';
import type { Answer, Reference } from './reference.ts';

export interface Setting {
  readonly reference: Reference;
  readonly majorVersion: number;
  readonly isCluster: boolean;
}

/** The restricted users may read this key, but not write it. */
export const READ_ONLY_KEY = `${TAG}:readable`;

type Applies = (command: Command, setting: Setting) => boolean | Promise<boolean>;

/** `transact` refuses the whole transaction for these commands, whatever MULTI does. */
export const ALWAYS_REFUSED: Record<string, Applies> = {
  'a command that changes the state of the connection': ({ kind }) => kind === 'stateful',
  'a command that scripts cannot run': (command, { reference }) =>
    command.kind === 'doubtful' && reference.isBarredFromScripts(command),
  "in a Cluster, a key without the lock's hash tag": ({ words }, { isCluster }) =>
    isCluster && words.some(({ text, role }) => role !== undefined && !String(text).includes(TAG)),
  'a key that the user may only read': ({ words }) => words.some(({ text }) => text === READ_ONLY_KEY),
};

type Tolerates = (multi: Answer, transact: Answer, writes: readonly Command[], setting: Setting) => boolean;

/** `transact` may do either this or what MULTI does. After a refusal, nothing may have been written. */
export const TOLERATED: Record<string, Tolerates> = {
  'it refuses a malformed command that MULTI lets fail alone': ({ failed = [] }, { outcome }, writes) =>
    outcome === 'refused' && failed.some((i) => writes[i]?.kind === 'malformed'),
  'before Redis 7.0, a script cannot check permissions in advance': (multi, transact, _, { majorVersion }) =>
    majorVersion < 7 &&
    multi.outcome === 'refused' &&
    /^NOPERM .*(command|channel)/.test(multi.error?.message ?? '') &&
    transact.outcome === 'partial',
};
