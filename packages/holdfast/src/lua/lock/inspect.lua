-- Returns who holds the lock and who waits, for `inspect`. Read-only.
-- KEYS[1] lockKey    contains 'holderId:token' while held (docs/internals/protocol.md, "Formats")
-- KEYS[2] fenceKey   the last token: see parts/lock/fence.lua
-- KEYS[3] queueKey   the waiters: see parts/queue/join.lua
-- KEYS[4] offersKey  unconfirmed offers, and records of overload: see parts/queue/offers.lua
-- Returns {state ('free', 'ours' or 'foreign'), holder, remainingMs, token, queueLength, nowUs, {clientId,
-- ticket, …}, the result of parts/queue/overload-state.lua, survey}; all strings. 'foreign' means another
-- library. A holder is given without its secret: a holderId from character 27 on
-- (docs/internals/protocol.md, "Formats").
-- `survey` is from parts/queue/survey.lua, which also chooses the waiters that are listed.
-- Bundle: lock. Sent: by SHA.
local lockKey, fenceKey, queueKey, offersKey = KEYS[1], KEYS[2], KEYS[3], KEYS[4]

-- Read the holder and its token or, for a free lock, the last token.
--! lock/fence
local value = redis.call('get', lockKey)
local state, holder, token = 'free', '', ''
if value then
  holder, token = string.match(value, '^(hf1%-[%w_-]+%.[%w_-]+):(%d+)$')
  state = holder and 'ours' or 'foreign'
else
  local last, member = lastToken(fenceKey)
  token = member and string.format('%.0f', last)
end

-- Read the clock, and the first waiters. An entry begins with a holderId, which ends with '.clientId'.
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local waiters = {}
--! queue/survey
local queued, survey = surveyQueue(queueKey, MAX_SURVEYED, MAX_LISTED)
for i = 1, #queued, 2 do
  waiters[i], waiters[i + 1] = string.match(queued[i], '^[^.]+%.(%S+) ') or '', queued[i + 1]
end
--! queue/overload-state
return {
  state,
  string.sub(holder or '', 27),
  tostring(redis.call('pttl', lockKey)),
  token or '',
  tostring(redis.call('zcard', queueKey)),
  string.format('%.0f', nowUs),
  waiters,
  overloadState(queueKey, offersKey),
  survey,
}
