-- Writes throwaway keys on the server that runs the script. If the caller's DEL then misses some of them, a
-- proxy spreads keys over several servers: see store/redis/sharding.ts.
-- KEYS[1…]       the keys to write
-- ARGV[1] ttlMs  their expiry
-- Returns the number of keys
-- Bundle: lock. Sent: by SHA.
local ttlMs = ARGV[1]

for _, key in ipairs(KEYS) do redis.call('set', key, '', 'px', ttlMs) end
return #KEYS
