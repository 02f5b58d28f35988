-- Makes sure that no later caller of a single flight gets the stored result, or that of the run in progress.
-- Callers that are already waiting still get it, so the result is marked rather than deleted.
-- KEYS[1] lockKey
-- KEYS[2] resultKey     see parts/store-result.lua
-- KEYS[3] forgottenKey  'token atMs': the runs up to that token are only for callers that came before that
--                       time
-- Returns 1, or 0 if there was nothing to forget
local lockKey, resultKey, forgottenKey = KEYS[1], KEYS[2], KEYS[3]

local holder = string.match(redis.call('get', lockKey) or '', '^hf1%-[^:]*:(%d+)$')
local stored = redis.call('get', resultKey) or ''
local hidden, token, keepMs, ttlMs, start = string.match(stored, '^(!?)(%d+) (%d+) (%d+) ()')
if not holder and not token then return 0 end
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local nowMs = nowUs / 1000
local latest = holder or token
local mark = redis.call('get', forgottenKey)
if not mark or string.match(mark, '^%d+') ~= latest then mark = string.format('%s %.3f', latest, nowMs) end
-- The mark has to outlast the run. A server that is out of memory accepts a SET only after another write.
local markMs = holder and tostring(DAY_MS) or '11000'
redis.call('pexpire', forgottenKey, markMs)
redis.call('set', forgottenKey, mark, 'px', markMs)
--! store-result
if token and tonumber(keepMs) > tonumber(ttlMs) - redis.call('pttl', resultKey) then
  storeResult(resultKey, hidden .. token, nowMs, nowMs, string.sub(stored, start))
end
return 1
