-- Sets the expiry of a lease if this holder still has it in the required mode. Never creates one.
-- KEYS[1] leases
-- ARGV[1] holderId
-- ARGV[2] token
-- ARGV[3] ttlMs
-- ARGV[4] writes     '1' = only as a writer; an upgrade may have been lost in a failover
-- ARGV[5] shortens  optional; without it, a later expiry is kept
-- Returns 'renewed' or 'expired' (no holder)
-- A '+' at the end means that the lease lasts over a second longer than requested, e.g. because the clock was
-- set back.
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local meta = redis.call('zmscore', KEYS[1], '#weight', '#token', '#last',
  ARGV[1] .. ' r', ARGV[1] .. ' u', ARGV[1] .. ' w', '=' .. ARGV[1])
local mode = meta[4] and 'r' or meta[5] and 'u' or meta[6] and 'w'
local endsUs = meta[4] or meta[5] or meta[6]
if ARGV[4] == '1' and mode ~= 'w' then return 'expired' end
if not mode or tonumber(endsUs) <= nowUs or tonumber(meta[7]) ~= -ARGV[2] then return 'expired' end
--! read-write-expiry
local lock = readWriteLock(KEYS[1], nowUs, meta)
-- The order matters: a server that is out of memory refuses a ZADD, but not after another write of the same
-- script.
extendExpiry(lock, ARGV[3])
redis.call('zadd', KEYS[1], 'xx', math.max(nowUs + ARGV[3] * 1000, ARGV[5] and 0 or tonumber(endsUs)),
  ARGV[1] .. ' ' .. mode)
if ARGV[5] then setExpiry(lock) end
return not ARGV[5] and (endsUs - nowUs) / 1000 - ARGV[3] > OVERLONG_MS and 'renewed+' or 'renewed'
