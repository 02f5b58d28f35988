-- GET as a script, because a client may send a plain read to a replica, which can be behind. Read-only.
-- KEYS[1] key
-- Returns {value}, or {} if the key does not exist
-- Bundle: lock. Sent: by SHA.
local key = KEYS[1]

return { redis.call('get', key) or nil }
