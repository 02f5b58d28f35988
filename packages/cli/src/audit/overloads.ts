/** Finds overloaded names without `inspect`, since the read-only user of `audit` may not run scripts. */
import { bad, bold, dim } from '../format/color.ts';
import { visible } from '../format/printable.ts';
import { OVERLOAD } from '../inspect/overload.ts';
import { pipelined } from '../inspect/scan.ts';
import {
  classesGivingUp,
  helperKeysAt,
  isOverloaded,
  locationsIn,
  namespacesOf,
  offersKeyOf,
  parseHelperKey,
} from '../internal.ts';
import { type Servers, type Waiters, waitersIn, waitersText } from './waiters.ts';

export interface Overload extends Waiters {
  readonly key: string;
}

const DENIED = Symbol('denied');
/** Where a queue entry has its timeout bucket: `PATIENCE_CLASS_AT` in the library's scripts. */
const PATIENCE_CLASS_INDEX = 25;

/** The helper keys that a lock may have, under each prefix. `--prefix` may hide them from the scan. */
export function possibleHelperKeys(key: string): string[] {
  return namespacesOf(key)
    .usual.flatMap((namespace) => locationsIn(namespace, key, ''))
    .flatMap((location) => helperKeysAt(location, ''));
}

/** Checks the queues among these keys. */
export async function overloadsAmong(servers: Servers, keys: readonly string[]): Promise<Overload[]> {
  const { redis } = servers;
  const queues = keys.flatMap((queue) => {
    const helper = parseHelperKey(queue);
    return helper?.isQueue ? [{ queue, key: helper.mainKey }] : [];
  });
  const offers = await pipelined(
    redis,
    queues,
    ({ queue }) => ['ZRANGE', offersKeyOf(queue), '0', '-1'],
    DENIED,
  );
  const found = queues.map(async ({ queue, key }, i) => {
    const members = offers[i];
    if (!Array.isArray(members) || members.length === 0) return [];
    const [[seconds, micros], ...ends] = await Promise.all([
      redis.time(),
      redis.zrange(queue, '0', '99', 'WITHSCORES'),
      redis.zrange(queue, '-100', '-1', 'WITHSCORES'),
    ]);
    const nowUs = Number(seconds) * 1e6 + Number(micros);
    const waiters = ends
      .flat()
      .flatMap((entry, at, all) =>
        at % 2 === 0
          ? [{ patienceClass: entry.charCodeAt(PATIENCE_CLASS_INDEX), ticket: Number(all[at + 1]) }]
          : [],
      );
    if (!isOverloaded(classesGivingUp(members, nowUs), waiters, nowUs)) return [];
    return [{ key, ...(await waitersIn(servers, queue, nowUs)) }];
  });
  return (await Promise.all(found)).flat();
}

export function overloadBlock({ key, ...waiters }: Overload): string[] {
  return [
    `${bad(OVERLOAD.mark)}  ${bold(visible(key))}  ${dim(`(${waitersText(waiters)})`)}`,
    `  why: ${OVERLOAD.meaning}`,
    `  fix: ${OVERLOAD.fix}`,
    '',
  ];
}
