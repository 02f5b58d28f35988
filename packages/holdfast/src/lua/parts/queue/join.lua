-- Enqueues a waiter. A queue is a sorted set of entries (docs/internals/protocol.md, "Formats"). Each is
-- scored with its ticket: the time in µs at which it first joined, such as 1767225600000000.
--
-- `member` is the entry. With the ticket '' it goes to the tail, and otherwise to that position. Returns its
-- ticket; `isNew`, which is 1 if it was not in the queue (else 0); and its rank, the number of waiters ahead.
local function join(queue, member, ticket, nowText, queueTtlMs)
  local place = ticket == '' and nowText or ticket
  local isNew = redis.call('zadd', queue, 'nx', place, member)
  local rank = redis.call('zrank', queue, member)
  -- The clock was set back, or has not moved. The waiter still goes behind all others.
  if ticket == '' and isNew == 1 and rank + 1 < redis.call('zcard', queue) then
    place = string.format('%.0f', redis.call('zrange', queue, '-1', '-1', 'withscores')[2] + 1)
    redis.call('zadd', queue, place, member)
    rank = redis.call('zrank', queue, member)
  end
  redis.call('pexpire', queue, queueTtlMs)
  return place, isNew, rank
end
