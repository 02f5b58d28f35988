-- Returns the type of a name's key, for error messages. Read-only.
-- KEYS[1] mainKey
-- Returns 'lock', 'semaphore', 'read-write lock', or the Redis type of a foreign key ('none' if it does not
-- exist)
local mainKey = KEYS[1]

local kind = redis.call('type', mainKey).ok
if kind == 'zset' and redis.call('zscore', mainKey, '#limit') then return 'semaphore' end
if kind == 'zset' and redis.call('zscore', mainKey, '#weight') then return 'read-write lock' end
if kind == 'hash' and redis.call('hexists', mainKey, 'limit') == 1 then return 'semaphore' end
if kind == 'string' and string.sub(redis.call('get', mainKey), 1, 4) == 'hf1-' then return 'lock' end
return kind == 'zset' and 'sorted set' or kind
