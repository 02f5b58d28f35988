-- Returns who holds the lock and who waits, for `inspect`: only what follows the secret part of a holderId.
-- Read-only.
-- KEYS[1] lock
-- KEYS[2] fence
-- KEYS[3] queue
-- KEYS[4] offers
-- Returns {state ('free', 'ours' or 'foreign'), holder, remainingMs, token, queueLength, nowUs, {clientId,
-- ticket, …} (the first 100), overload state}; all strings
--! fence
local value = redis.call('get', KEYS[1])
local state, holder, token = 'free', '', ''
if value then
  holder, token = string.match(value, '^(hf1%-[%w_-]+%.[%w_-]+):(%d+)$')
  state = holder and 'ours' or 'foreign'
else
  local last, member = lastToken(KEYS[2])
  token = member and string.format('%.0f', last)
end
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local waiters = {}
local queued = redis.call('zrange', KEYS[3], 0, 99, 'withscores')
for i = 1, #queued, 2 do
  waiters[i], waiters[i + 1] = string.match(queued[i], '^[^.]+%.(%S+) ') or '', queued[i + 1]
end
--! overload-state
return {
  state,
  string.sub(holder or '', 27),
  tostring(redis.call('pttl', KEYS[1])),
  token or '',
  tostring(redis.call('zcard', KEYS[3])),
  string.format('%.0f', nowUs),
  waiters,
  overloadState(KEYS[3], KEYS[4]),
}
