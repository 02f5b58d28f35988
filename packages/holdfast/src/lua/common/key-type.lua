-- Returns the type of a name's key, for error messages. Read-only.
-- KEYS[1] mainKey  of any primitive
-- Returns 'lock', 'semaphore', 'read-write lock', or the Redis type of a foreign key ('none' if it does not
-- exist)
-- Bundle: lock. Sent: by SHA.
local mainKey = KEYS[1]

-- Each primitive is recognised by something that it always stores: see parts/semaphore/leave.lua,
-- parts/read-write/read-write-state.lua and parts/quorum-semaphore/slots.lua. A lock's value begins with the
-- mark of a holderId.
local kind = redis.call('type', mainKey).ok
if kind == 'zset' and redis.call('zscore', mainKey, '#limit') then return 'semaphore' end
if kind == 'zset' and redis.call('zscore', mainKey, '#weight') then return 'read-write lock' end
if kind == 'hash' and redis.call('hexists', mainKey, 'limit') == 1 then return 'semaphore' end
if kind == 'string' and string.sub(redis.call('get', mainKey), 1, 4) == 'hf1-' then return 'lock' end
return kind == 'zset' and 'sorted set' or kind
