-- Sets the limit on this node, unless a newer one is stored, and serves the waiters that a higher limit
-- admits.
-- KEYS[1] permits
-- KEYS[2] waiters
-- KEYS[3] offers
-- ARGV[1] limit
-- ARGV[2] stamp     orders the limits; the first waiter's token
-- ARGV[3] version   stored unless a later one is; '' = none
-- ARGV[4] isCopy    optional; the limit comes from other nodes, so a later version prevails, and the queue is
--                   not served
-- Returns 'set', or the stamp of the later limit
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local stored, setAt = string.match(redis.call('hget', KEYS[1], 'limit') or '', '^(%d+) (%d+)$')
local version = (tonumber(ARGV[3]) or -1) - tonumber(redis.call('hget', KEYS[1], 'version') or -1)
local rank = ARGV[4] and version or 0
if rank < 0 or (rank == 0 and tonumber(setAt or -1) >= tonumber(ARGV[2])) then return setAt or '0' end
local limit = tonumber(ARGV[1])
local high = math.max(limit, tonumber(stored or 0), tonumber(redis.call('hget', KEYS[1], 'high') or 0))
redis.call('hset', KEYS[1], 'limit', ARGV[1] .. ' ' .. ARGV[2], 'high', high)
redis.call('pexpire', KEYS[1], LIMIT_TTL_MS)
if version > 0 then redis.call('hset', KEYS[1], 'version', ARGV[3]) end
if ARGV[4] then return 'set' end
--! serve-slots
local node = { key = KEYS[1], nowUs = nowUs, limit = limit }
serveSlots(node, KEYS[2], KEYS[3], '', tonumber(ARGV[2]))
return 'set'
