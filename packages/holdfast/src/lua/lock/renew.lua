-- Sets the remaining time of the lease if this holder still has it. Never creates a key.
-- KEYS[1] lock
-- ARGV[1] value     holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] shortens  optional; without it, a later expiry is kept
-- Returns 'renewed', 'lost' (another holder) or 'expired' (no holder)
-- A '+' at the end means that the lease lasts over a second longer than requested, e.g. because the clock was
-- set back.
local value = redis.call('get', KEYS[1])
if value ~= ARGV[1] then return value and 'lost' or 'expired' end
local excessMs = ARGV[3] and 0 or redis.call('pttl', KEYS[1]) - ARGV[2]
if excessMs <= 0 then redis.call('pexpire', KEYS[1], ARGV[2]) end
return excessMs > OVERLONG_MS and 'renewed+' or 'renewed'
