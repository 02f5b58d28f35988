/**
 * The commands that transactions are made of. `@type` stands for a key, `#name` for a channel, and `$name`
 * for a value (see `generate.ts`). The result of each depends only on the data, not on chance or on the time.
 * A command that is too new for a server serves as an unknown one there.
 */
const list = (text: string): string[] => text.trim().split(/\s*[|\n]\s*/);

/** The commands that create a key of each type. */
export const INITIAL = {
  string: list('SET @ $text'),
  number: list('SET @ $int'),
  list: list('RPUSH @ 3 1 2 $int'),
  set: list('SADD @ a $member $text'),
  hash: list('HSET @ a $int b $text'),
  zset: list('ZADD @ 1 a $float b $int $member'),
  geo: list('GEOADD @ 13.36 38.11 a 15.08 37.5 b'),
  stream: list('XADD @ 1-1 a $text | XADD @ 2-1 b $int | XGROUP CREATE @ group 0'),
  hll: list('PFADD @ a $member'),
} as const;

export const READS: string[] = list(`
  GET @string | GET @number | MGET @string @number @any | STRLEN @string | EXISTS @any @any | TYPE @any
  GETBIT @number 2 | BITCOUNT @string | LCS @number @number LEN | OBJECT ENCODING @number | EXPIRETIME @missing
  LRANGE @list 0 -1 | LLEN @list | LINDEX @list $int | LPOS @list 2 | SORT @list DESC LIMIT 0 2 | SORT_RO @list
  SMEMBERS @set | SCARD @set | SISMEMBER @set $member | SMISMEMBER @set a $member | SINTER @set @set
  SUNION @set @set | SDIFF @set @set | SINTERCARD 2 @set @set
  HGET @hash $member | HMGET @hash a b c | HGETALL @hash | HLEN @hash | HEXISTS @hash $member | HSCAN @hash 0
  ZSCORE @zset $member | ZMSCORE @zset a c | ZRANGE @zset 0 -1 WITHSCORES | ZRANK @zset $member | ZCARD @zset
  ZUNION 2 @zset @zset WITHSCORES | ZDIFF 2 @zset @zset | ZINTERCARD 2 @zset @zset
  GEODIST @geo a b km | GEOHASH @geo a c | GEOSEARCH @geo FROMMEMBER a BYRADIUS 500 km ASC WITHDIST
  XRANGE @stream - + | XLEN @stream | XREAD COUNT 1 STREAMS @stream @stream 0 1-1 | XPENDING @stream group
  XINFO GROUPS @stream | PFCOUNT @hll @hll | ECHO $text | PING
`);

/** Writes that touch one key only. */
export const SIMPLE_WRITES: string[] = list(`
  SET @string $text | SET @string $text EX $seconds | SET @string $text KEEPTTL | SET @string $text NX
  SET @number $int XX | SET @string $text PXAT $date | SETEX @string $seconds $text | SETNX @string $text
  APPEND @string $text | SETRANGE @string 2 x | GETSET @string $text | GETDEL @string | GETEX @string PERSIST
  INCR @number | DECR @number | INCRBY @number $int | DECRBY @number $int | INCRBYFLOAT @number $float
  SETBIT @string 9 1 | BITFIELD @string INCRBY u4 0 1 | DELIFEQ @number $int
  EXPIRE @any $seconds | EXPIRE @any $seconds NX | PEXPIREAT @any $date | EXPIRE @any 0 | PERSIST @any
  LPUSH @list $int | RPUSH @list $int $int | LPOP @list | RPOP @list 2 | LSET @list $int 7 | LTRIM @list 1 -1
  LREM @list 0 2 | LINSERT @list BEFORE 2 $int | SADD @set $member $text | SREM @set $member | SPOP @set 99
  HSET @hash $member $text | HSETNX @hash $member $int | HINCRBY @hash $member $int | HDEL @hash a b
  HINCRBYFLOAT @hash a $float | HGETDEL @hash FIELDS 1 a
  ZADD @zset $float $member | ZADD @zset GT $int a | ZINCRBY @zset $float $member | ZREM @zset $member
  ZPOPMIN @zset | ZREMRANGEBYSCORE @zset -inf $int | GEOADD @geo 14 38 $member | PFADD @hll $text
  XADD @stream $id a $text | XADD @stream MAXLEN 1 $id a 1 | XDEL @stream 1-1 | XTRIM @stream MAXLEN 1
`);

export const WRITES: string[] = [
  ...SIMPLE_WRITES,
  // Several keys.
  ...list(`
    DEL @any @any | UNLINK @any @any @any | TOUCH @any @any | RENAME @any @any | RENAMENX @any @missing
    COPY @any @any REPLACE | MSET @string $text @number $int | MSETNX @missing $text @string $text
    BITOP XOR @string @string @number | RPOPLPUSH @list @list | LMOVE @list @list LEFT RIGHT
    SMOVE @set @set a | SUNIONSTORE @set @set @set | SINTERSTORE @any @set @set | SDIFFSTORE @set @set @set
    ZRANGESTORE @zset @zset 0 1 | GEOSEARCHSTORE @geo @geo FROMMEMBER a BYRADIUS 9 km | PFMERGE @hll @hll
  `),
  // The positions of the keys depend on the arguments.
  ...list(`
    ZUNIONSTORE @zset 2 @zset @zset WEIGHTS 2 $int | ZINTERSTORE @zset 2 @zset @set AGGREGATE MAX
    ZDIFFSTORE @any 2 @zset @zset | LMPOP 2 @list @list LEFT COUNT 2 | ZMPOP 2 @zset @zset MAX
    SORT @list STORE @list | SORT @set ALPHA LIMIT 0 2 store @any | SORT @list BY nosort STORE @missing
    GEORADIUS @geo 15 37 200 km STORE @geo | GEORADIUSBYMEMBER @geo a 500 km STOREDIST @zset
    XREADGROUP GROUP group ann COUNT 1 STREAMS @stream @stream > > | XREAD STREAMS @stream 0
    XREADGROUP GROUP group streams STREAMS @stream > | MSETEX 2 @string $text @number $int EX $seconds
  `),
  // Subcommands, channels, and no key.
  ...list(`
    XGROUP CREATE @stream other 0 MKSTREAM | XGROUP DESTROY @stream group | XGROUP SETID @stream group 1-1
    XGROUP CREATECONSUMER @stream group bob | XACK @stream group 1-1 | OBJECT ENCODING @any
    PUBLISH #channel $text | PUBLISH #channel $int | SPUBLISH #shard $text | ECHO $text | PING
  `),
];

/** Well-formed, but they fail when they run. */
export const FAILING: string[] = list(`
  INCRBY @number 1.5 | INCR @list | LPUSH @hash a | HGET @set a | SADD @zset a | ZADD @zset high a
  SET @string a EX 0 | RENAME @missing @string | XADD @stream 0-1 a 1 | LSET @list 99 a | GET @stream
`);

/** MULTI refuses most of these as a whole. The rest pass its check of the arity, and fail when they run. */
export const MALFORMED: string[] = list(`
  SADD @set | RPUSH @list | HSET @hash a | ZADD @zset 1 | SET @string | INCRBY @number | EXPIRE @any | GET | DEL
  GET @string extra | INCR @number 1 | RENAME @any | LMOVE @list @list LEFT | PUBLISH #channel | MSET @string
  XGROUP CREATE @stream | OBJECT ENCODING | OBJECT ENCODING @any extra | XGROUP NOTHING @stream group
  SETT @string a | INCREMENT @number 1 | JSON.SET @missing . 1 | NOTHING
  MSET @string 1 @number | HSET @hash a 1 b | SET @string a SOON | ZUNIONSTORE @zset 3 @zset @zset
  ZUNIONSTORE @zset many @zset | LMPOP 0 @list LEFT | XREAD COUNT 1 STREAMS @stream
`);

/** They change the state of the connection. */
export const STATEFUL: string[] = list(`
  SELECT 1 | SELECT 0 | SELECT 2 | CLIENT SETNAME mine | CLIENT REPLY OFF | HELLO 3 | RESET | READONLY
  MULTI | EXEC | DISCARD | WATCH @any | SUBSCRIBE #channel
`);

/** Whether a script can run them depends on the server. */
export const DOUBTFUL_IN_SCRIPTS: string[] = list(`
  EVAL return 0 | SCRIPT EXISTS a | CONFIG GET port | ACL WHOAMI | FUNCTION LIST | CLIENT GETNAME
  XREAD BLOCK 1 STREAMS @stream 0
`);

/** The same goes for these. They are kept out of the reads, where a write is not undone. */
export const BLOCKING_WRITES: string[] = list(`
  BLPOP @list @list 1 | BRPOPLPUSH @list @list 1 | BZPOPMIN @zset 1 | BLMPOP 1 2 @list @list LEFT
`);
