-- Records that the function of a single flight has thrown, if its runner still holds the lock. With an error,
-- the failure is final: every waiter is told to poll, and rejects with it.
-- KEYS[1] lock
-- KEYS[2] queue
-- KEYS[3] failure    'token', followed by ' token atMs error' of the latest final failure
-- ARGV[1] value      holderId:token
-- ARGV[2] error      as JSON; '' = another process may try
-- Returns 1, or 0 if the lease is gone
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
local token = string.match(ARGV[1], '%d+$')
if ARGV[2] == '' then
  -- A slow waiter may not have read the earlier final failure yet.
  local final = string.match(redis.call('get', KEYS[3]) or '', '^%d+( .*)$') or ''
  redis.call('set', KEYS[3], token .. final, 'px', tostring(RESULT_MIN_TTL_MS))
  return 1
end
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local nowMs = nowUs / 1000
local failure = string.format('%s %s %.3f ', token, token, nowMs) .. ARGV[2]
redis.call('set', KEYS[3], failure, 'px', tostring(RESULT_MIN_TTL_MS))
--! ask-waiters
askWaiters(KEYS[2])
return 1
