/** Classifies the keys that SCAN returns: the inverse of `protocol/keys.ts`. */

export type Kind = 'lock' | 'semaphore' | 'read-write lock';

/** A helper key that belongs to one lock, semaphore or read-write lock. */
export interface HelperKey {
  /** The prefix of the instance that wrote it, or `''`. */
  readonly prefix: string;
  readonly mainKey: string;
}

const RESERVED = 'holdfast:';
const ESCAPED_NAME = `${RESERVED}name:`;
const HELPER = `${RESERVED}(?:\\{|process:|waits:|trace$)`;
const QUEUE_KINDS = 'queue|waiters|turns';

const HELPER_KEY = new RegExp(`^(?:\\S{1,100}:)?${HELPER}`);
const QUEUE_KEY = new RegExp(`^${RESERVED}\\{.*\\}:(?:${QUEUE_KINDS}):`, 's');
const HELPER_PARTS = new RegExp(
  `^(.*?)${RESERVED}\\{([^}]+)\\}:(?:${QUEUE_KINDS}|fence|guard|offers|result):(.*)$`,
  's',
);

/** Matches the keys that can be recognised as Holdfast's by name alone, under any prefix. */
export const RESERVED_KEY: RegExp = new RegExp(`(?:^|:)(?:${HELPER}|${ESCAPED_NAME})`);

/** Also true for the helper keys of instances whose prefix extends `prefix`. */
export function isHelperKey(key: string, prefix: string): boolean {
  return HELPER_KEY.test(key.slice(prefix.length));
}

export function isQueueKey(key: string, prefix: string): boolean {
  return QUEUE_KEY.test(key.slice(prefix.length));
}

/** @param clientPrefix the client's `keyPrefix`, which is part of the hash tag */
export function parseHelperKey(key: string, clientPrefix = ''): HelperKey | undefined {
  const [, prefix = '', tag, mainKey] = HELPER_PARTS.exec(key) ?? [];
  return tag === undefined ? undefined : { prefix, mainKey: mainKey || tag.slice(clientPrefix.length) };
}

export function nameOfKey(mainKey: string, prefix: string): string {
  const name = mainKey.slice(prefix.length);
  return name.startsWith(ESCAPED_NAME) ? name.slice(ESCAPED_NAME.length) : name;
}

/** Turns a glob pattern for names into one for their main keys. */
export function keyPattern(namePattern: string, prefix: string): string {
  return escapeGlob(prefix) + (namePattern.startsWith(RESERVED) ? ESCAPED_NAME : '') + namePattern;
}

export function escapeGlob(text: string): string {
  return text.replace(/[*?[\]\\^]/g, '\\$&');
}
