/** The commands that the restricted users may run. */
import { readFileSync } from 'node:fs';

const page = readFileSync(new URL('../../../../docs/operations/permissions.md', import.meta.url), 'utf8');
const [, documented] = /^ACL SETUSER app .*? (-@all .*)$/m.exec(page) ?? [];
if (documented === undefined) throw new Error('docs/operations/permissions.md has no ACL rule');

const DATA = '+@string +@list +@set +@hash +@sortedset +@stream +@geo +@bitmap +@hyperloglog';
const DENIED = '-incrby -sadd -hdel -lpush -rename -zunionstore -xgroup -llen -mset';

export const USERS: Record<string, string> = {
  'a user who lacks some commands and keys': `+@all ${DENIED}`,
  // MULTI and EXEC are for the other side of the comparison.
  'a user with the documented rule and some data commands': `${documented} ${DATA} ${DENIED} +multi +exec`,
};
