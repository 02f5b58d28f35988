-- Writes throwaway keys on the server that runs the script: see store/redis/sharding.ts.
-- KEYS: the keys to write
-- ARGV[1] ttlMs
-- Returns the number of keys
local ttlMs = ARGV[1]

for _, key in ipairs(KEYS) do redis.call('set', key, '', 'px', ttlMs) end
return #KEYS
