-- Returns a semaphore's state on this node, for `inspect`: never the secret part of a holderId. Read-only.
-- KEYS[1] permits
-- KEYS[2] waiters
-- KEYS[3] offers
-- Returns {nowUs, limit or '', queueLength, {slot, holder, token, endsUs, …}, {clientId, permits, ticket, …}
-- (the first 100), overload state}
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local limit = string.match(redis.call('hget', KEYS[1], 'limit') or '', '^%d+')
local held, waiters = {}, {}
local all = redis.call('hgetall', KEYS[1])
for i = 1, #all, 2 do
  local holder, token, ends = string.match(all[i + 1], '^(hf1%-[%w_-]+%.[%w_-]+):(%d+) (%d+)$')
  if holder and tonumber(ends) > nowUs then
    for _, field in ipairs({ all[i], string.sub(holder, 27), token, ends }) do held[#held + 1] = field end
  end
end
local first = redis.call('zrange', KEYS[2], 0, 99, 'withscores')
for i = 1, #first, 2 do
  local clientId, permits = string.match(first[i], '^hf1%-[%w_-]+%.([%w_-]+) %d+ (%d+) ')
  for _, field in ipairs({ clientId, permits, first[i + 1] }) do waiters[#waiters + 1] = field end
end
--! overload-state
local overload = overloadState(KEYS[2], KEYS[3])
return { string.format('%.0f', nowUs), limit or '', tostring(redis.call('zcard', KEYS[2])), held, waiters, overload }
