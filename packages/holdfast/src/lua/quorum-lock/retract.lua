-- Retracts the vote for an attempt that won no majority, and requeues its waiter at its old position. No
-- other waiter is notified: it would retry at once, and two waiters could livelock. Instead, each polls again
-- after a random delay.
-- KEYS[1] lock
-- KEYS[2] fence
-- KEYS[3] queue
-- ARGV[1] value        holderId:stamp
-- ARGV[2] member
-- ARGV[3] ticket
-- ARGV[4] queueTtlMs
-- Returns 'retracted' or 'not ours'
local ours = redis.call('get', KEYS[1]) == ARGV[1]
if ours then redis.call('del', KEYS[1]) end
--! join
join(KEYS[3], ARGV[2], ARGV[3], '', ARGV[4])
--! mark-queued
markQueued(KEYS[2])
return ours and 'retracted' or 'not ours'
