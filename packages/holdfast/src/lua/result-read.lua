-- Reads the last result of a single flight. The payload is only sent if the caller can use it.
-- KEYS: the lock, by which a sharding proxy routes the script, and the result (see result-publish.lua)
-- ARGV[1] known    the token that the caller's first read returned; '' in the first read, which only accepts a kept result
-- Returns {token}, where '0' means that there is no result, or {token, keptMs, payload}; keptMs is negative once keepMs is over
local result = KEYS[#KEYS]
local stored = redis.call('get', result)
local token, keepMs, ttlMs, start = string.match(stored or '', '^(%d+) (%d+) (%d+) ()')
if not token then return { '0' } end
local keptMs = keepMs - math.max(0, ttlMs - redis.call('pttl', result))
if token == ARGV[1] or (ARGV[1] == '' and keptMs <= 0) then return { token } end
return { token, keptMs, string.sub(stored, start) }
