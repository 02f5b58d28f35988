-- Stores the result of a single flight if its runner still holds the lock, and tells every waiter to poll.
-- KEYS[1] lock
-- KEYS[2] queue
-- KEYS[3] result       see parts/store-result.lua
-- KEYS[4] forgotten    see result-forget.lua
-- ARGV[1] value        holderId:token
-- ARGV[2] endedAtMs    when the run ended at the latest, by the server's clock
-- ARGV[3] keepMs       how long after that later callers get the result, too
-- ARGV[4] hidden       '!' if version 1.1 could mistake the payload for a value; otherwise ''
-- ARGV[5] payload
-- Returns {'lost'} if the lease is gone, {'stored'}, or {'stored', forgottenAtMs}
if redis.call('get', KEYS[1]) ~= ARGV[1] then return { 'lost' } end
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local nowMs = nowUs / 1000
local token = string.match(ARGV[1], '%d+$')
local forgottenAtMs = string.match(redis.call('get', KEYS[4]) or '', '^' .. token .. ' (%S+)$')
local validUntilMs = math.min(nowMs, tonumber(ARGV[2])) + tonumber(ARGV[3])
if forgottenAtMs then validUntilMs = math.min(validUntilMs, tonumber(forgottenAtMs)) end
--! store-result
storeResult(KEYS[3], ARGV[4] .. token, validUntilMs, nowMs, ARGV[5])
--! ask-waiters
askWaiters(KEYS[2])
return { 'stored', forgottenAtMs }
