/** What identifiers and keys say about their purpose. The patterns match the output of `words`. */

const END_OF_CAMEL_CASE_WORD = /([a-z])(?=[A-Z])|([A-Z])(?=[A-Z][a-z])/g;

/** `tryAcquireLock`, `LOCK_KEY` and `lock:order` as lower-case words, separated by spaces. */
export function words(...names: readonly (string | undefined)[]): string {
  return known.getOrInsertComputed(names.join(' '), split);
}

const known = new Map<string, string>();

const split = (text: string): string =>
  text
    .replace(END_OF_CAMEL_CASE_WORD, '$& ')
    .replace(/[^A-Za-z]+/g, ' ')
    .toLowerCase()
    .trim();

export const LOCK =
  /(?<!\bb|\bunb|\bc|wallc|dead)lock(?!out|file|ed (until|at|user|account))|mutex|\bleases?\b|\bleader(ship)?\b|\belect(ion)?\b|\bexclusive/;
/** The nouns alone: stronger evidence than `LOCK`, which also matches `locked` and `unlock`. */
export const LOCK_KEY =
  /\b(\w?locks?|mutex(es)?|semaphores?|leases?)\b(?<!\b[bcf]locks?)(?! (file|out|icon))/;
export const SEMAPHORE = /semaphor|\bsem\b|semname|\bpermits?\b|\bslots?\b|concurren|\bin ?flight\b/;
/** A flag that marks work in progress: weaker evidence than `LOCK`. */
export const BUSY =
  /\b(running|processing|busy|in progress|inflight|(sync|import|export|rebuild|refresh|reindex|migrat)ing|owner|guard|claim|hold)\b/;
/** Like `BUSY`, but without the words that also describe lasting data, such as an owner. */
export const IN_PROGRESS =
  /\b(running|processing|busy|ongoing|in ?(progress|flight)|(sync|import|export|rebuild|refresh|reindex|migrat)ing)\b/;
export const ACQUIRE =
  /\b(ac?quire|obtain|take|enter|claim|grab|reserve|hold|begin|start|checkout)|^(try ?|get |do |with )?lock/;
export const RELEASE =
  /\b(release|un ?lock|leave|exit|aexit|free|dispose|resign|relinquish)|\b(del|delete|remove|clear|drop|give)\b.*\b(lock|mutex|lease|slot|permit)/;
/** The two ends of an activity: weaker evidence than `ACQUIRE` and `RELEASE`, so both are needed. */
export const STARTS = /\b(start(ed)?|begin|connect(ed)?)\b/;
export const STOPS = /\b(stop(ped)?|finish(ed)?|disconnect(ed)?)\b/;
export const RENEW =
  /\b(renew|extend|prolong|heartbeat|keep ?alive|watch ?dog)|\b(refresh|touch|update)\b.*\b(lock|lease)/;
/** The whole name of a function that can only mean the lock beside it: `release`, but not `releaseSeat`. */
export const LOCK_OPERATION =
  /^((try|do|redis|distributed|async|lock|mutex|lease|release|un|unlock|free|del|delete|remove|renew|extend|prolong|refresh)( |$))+$/;
/** Maintenance code, which removes the locks of others on purpose. */
export const FORCED =
  /\b(force|forcibly|reset|admin|break|sweep|purge|flush|stale|ghost|expired|stuck|orphan(ed)?)\b|\b(clear|clean|cleanup) (all|expired)\b/;
/** Functions that remove the holders that have crashed. */
export const SWEEP = /\b(stale|expired|dead|prune|reap|sweep)\b/;
/** A logger's method that also throws. This pattern matches the name itself. */
export const THROWS = /throw|raise/i;
/** Calls that send a response or a message. */
export const SENDS_MESSAGE =
  /^(set )?(send|write|json|text|html|end|status|code|head(er)?|render|respond|emit)\b/;
/** Other uses of SET NX and of counters. */
export const NOT_A_LOCK =
  /dedup|idempot|\bnonce|\bseen\b|throttl|\brate ?limit|cool ?down|debounc|lockout|\botp\b|\bonce\b|\bsent\b|\bprocessed\b|\bnotified\b|\b(login|failed) (attempt|fail)/;
/** An account that is locked after failed attempts. */
export const LOCKOUT = /log ?in|sign ?in|attempt|password|\botp\b|brute|\bfail/;
/** Keys and functions that keep data. */
export const DATA =
  /\b(cursor|offset|checkpoint|watermark|secret|timestamp|sequence|seq|version|metrics?|stats?|usage|visited|queues?|changelog|attempts?|retry|retries|fail(ures?)?|errors?|quota|budgets?|generation|hits|likes?|views?|votes?)\b/;
/** Counters that go up and down like a semaphore's, but count money. */
export const MONEY =
  /\b(balances?|wallets?|credits?|funds|money|coins|cents|price|deposit|withdraw\w*|refund)\b/;
/** Commands and methods that delete a key, decrement it, or remove a member. */
export const REMOVE =
  /\b(h?del|getdel|delete|unlink|remove|[zsl]rem|decr?(by)?|decrement|decrease|forget|clear|drop|evict|unset|destroy|erase|discard|(lock)?release|un ?lock|free|leave)\b/;
/** The names of Redis, of its forks and of their clients. */
export const REDIS_BY_NAME =
  /redis(?!play|tribut|cover|patch)|valkey|keydb|jedis|lettuce|upstash|vercel\/kv|\brdb\b|\brclient\b/i;
/** Weaker evidence, because many stores are called `kv`. */
export const REDIS = new RegExp(`${REDIS_BY_NAME.source}|\\bkv\\b`, 'i');
/** A counter or a collection of work in progress: weaker evidence than `SEMAPHORE`. */
export const ACTIVE =
  /\b(active|running|busy|ongoing|processing|parallel|in (use|progress)|holders|leases|workers)\b/;
/** Collections that have a maximum size, but whose entries are meant to outlive the process that adds them. */
export const CAPPED_DATA =
  /\b(wait(ing|ers|list)?|queued?|backlog|members?(hip)?|favou?rites?|bookmarks?|wishlist|watchlist|follow(s|ing|ers)|subscriptions|cart|attendees|bookings?|logins?|devices)\b/;
/** A variable or an option that may hold an expiry. This pattern matches the name itself. */
export const DURATION = /ttl|time_?out|expir|lifetime|(?<!re)lease|seconds|millis|duration|^\W?(ex|px)$/i;
/** The values that turn a flag off. This pattern matches the value itself. */
export const OFF = /^(0|false|no|off|idle|free|unlocked|released|)$/i;
/** Functions that say whether a limit has room: `canStart`, `checkCapacity`. */
export const ADMISSION =
  /\b(can|may|has|check|ensure|assert|allow\w*|admit|capacity|limit\w*|full|available)\b/;
