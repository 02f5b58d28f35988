-- Restores the vote of a node that has lost the lock, for a holder that has just renewed its lease at a
-- majority of the nodes. It replaces another vote for the same acquire, which has only one lease. Another
-- holder's vote has to stay, or its late release would report a loss. The fence never goes down.
-- KEYS[1] lock
-- KEYS[2] fence
-- ARGV[1] value     holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] token
-- Returns 'topped up' or 'held'
--! fence
local value, own = redis.call('get', KEYS[1]), string.match(ARGV[1], '^[^:]+:')
if value and (value == ARGV[1] or string.sub(value, 1, #own) ~= own) then return 'held' end
local last, member = lastToken(KEYS[2])
if tonumber(ARGV[3]) > last then keepToken(KEYS[2], ARGV[3], 'queued', member) end
redis.call('pexpire', KEYS[2], QUORUM_FENCE_TTL_MS)
redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[2])
return 'topped up'
