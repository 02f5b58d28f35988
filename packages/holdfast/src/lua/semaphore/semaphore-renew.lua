-- Sets the expiry of a lease if this holder still has it. Never creates one.
-- KEYS[1] permits
-- ARGV[1] holderId
-- ARGV[2] permits
-- ARGV[3] token
-- ARGV[4] ttlMs
-- ARGV[5] shortens  optional; without it, a later expiry is kept
-- Returns 'renewed' or 'expired' (no holder)
-- A '+' at the end means that the lease lasts over a second longer than requested, e.g. because the clock was
-- set back.
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local member = ARGV[1] .. ' ' .. ARGV[2]
local lease = redis.call('zmscore', KEYS[1], member, '=' .. ARGV[1])
if not lease[1] or tonumber(lease[1]) <= nowUs or tonumber(lease[2]) ~= -ARGV[3] then return 'expired' end
-- The order matters: a server that is out of memory refuses a ZADD, but not after another write of the same
-- script.
redis.call('pexpire', KEYS[1], math.max(TABLE_TTL_MS, redis.call('pttl', KEYS[1])))
redis.call('zadd', KEYS[1], 'xx', math.max(nowUs + ARGV[4] * 1000, ARGV[5] and 0 or tonumber(lease[1])), member)
return not ARGV[5] and (lease[1] - nowUs) / 1000 - ARGV[4] > OVERLONG_MS and 'renewed+' or 'renewed'
