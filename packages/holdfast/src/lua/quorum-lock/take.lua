-- The short form of vote.lua for a free lock whose fence exists. Unless both commands succeed or another
-- holder is found, vote.lua decides.
-- KEYS[1] lock
-- KEYS[2] fence
-- ARGV[1] value   holderId:stamp
-- ARGV[2] ttlMs
-- ARGV[3] stamp   becomes the fencing token if it is newer than the fence, and nobody waits
-- Returns {false, 1} if both commands succeeded, {false, 0} if the fence was not raised, or {value, 0} with
-- the value of the current lock
local before = redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', ARGV[2], 'get')
return { before, before and 0 or redis.call('zadd', KEYS[2], 'xx', 'gt', 'ch', ARGV[3], 'alone') }
