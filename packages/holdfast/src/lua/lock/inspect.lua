-- Returns who holds the lock and who waits, for `inspect`: only what follows the secret part of a holderId.
-- Read-only.
-- KEYS[1] lockKey
-- KEYS[2] fenceKey
-- KEYS[3] queueKey
-- KEYS[4] offersKey
-- Returns {state ('free', 'ours' or 'foreign'), holder, remainingMs, token, queueLength, nowUs, {clientId,
-- ticket, …} (the first 100), overload state}; all strings
local lockKey, fenceKey, queueKey, offersKey = KEYS[1], KEYS[2], KEYS[3], KEYS[4]

--! fence
local value = redis.call('get', lockKey)
local state, holder, token = 'free', '', ''
if value then
  holder, token = string.match(value, '^(hf1%-[%w_-]+%.[%w_-]+):(%d+)$')
  state = holder and 'ours' or 'foreign'
else
  local last, member = lastToken(fenceKey)
  token = member and string.format('%.0f', last)
end
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local waiters = {}
local queued = redis.call('zrange', queueKey, 0, 99, 'withscores')
for i = 1, #queued, 2 do
  waiters[i], waiters[i + 1] = string.match(queued[i], '^[^.]+%.(%S+) ') or '', queued[i + 1]
end
--! overload-state
return {
  state,
  string.sub(holder or '', 27),
  tostring(redis.call('pttl', lockKey)),
  token or '',
  tostring(redis.call('zcard', queueKey)),
  string.format('%.0f', nowUs),
  waiters,
  overloadState(queueKey, offersKey),
}
