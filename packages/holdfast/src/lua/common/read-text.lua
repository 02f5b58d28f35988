-- GET as a script, because a client may send a plain read to a replica, which can be behind. Read-only.
-- KEYS[1] key
-- Returns {value}, or {} if the key does not exist
return { redis.call('get', KEYS[1]) or nil }
