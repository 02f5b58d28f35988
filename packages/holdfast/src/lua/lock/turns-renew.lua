-- Like renew.lua, and reserves tokens for other callers of the holder's process that will use the same lease
-- after it.
-- KEYS[1] lock
-- KEYS[2] fence
-- ARGV[1] value     holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] tokens    how many
-- Returns the first reserved token, 'lost' (another holder) or 'expired' (no holder)
local value = redis.call('get', KEYS[1])
if value ~= ARGV[1] then return value and 'lost' or 'expired' end
--! fence
-- The order matters: a server that is out of memory refuses a ZADD, but not after another write of the same
-- script.
redis.call('pexpire', KEYS[1], string.format('%.0f', math.max(tonumber(ARGV[2]), redis.call('pttl', KEYS[1]))))
local last, member = lastToken(KEYS[2])
-- The fence may have expired, so the token in the lease's value counts too.
local first = math.max(last, tonumber(string.match(value, '%d+$'))) + 1
keepToken(KEYS[2], string.format('%.0f', first + ARGV[3] - 1), member or 'queued', member)
return string.format('%.0f', first)
