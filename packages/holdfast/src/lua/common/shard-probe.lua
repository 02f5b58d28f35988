-- Writes throwaway keys on the server that runs the script: see store/redis/sharding.ts.
-- KEYS: the keys to write
-- ARGV[1] ttlMs
-- Returns the number of keys
for _, key in ipairs(KEYS) do redis.call('set', key, '', 'px', ARGV[1]) end
return #KEYS
