-- Returns who holds permits and who waits, for `inspect`: only what follows the secret part of a holderId.
-- Read-only.
-- KEYS[1] permits
-- KEYS[2] waiters
-- KEYS[3] offers
-- ARGV[1] from       the minimum expiry in µs, exclusive with a leading '('; '' = unexpired leases. Results
--                    are sorted by expiry
-- ARGV[2] count      page size
-- Returns {nowUs, limit or '', queueLength, {clientId, permits, ticket, …}, overload state, {holder,
-- permits, token, slots, endsUs, …}}; all strings
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local limit, slots = unpack(redis.call('zmscore', KEYS[1], '#limit', '#slots'))
if not limit and redis.call('exists', KEYS[1]) == 1 then
  return redis.error_reply('WRONGTYPE a sorted set that is not a semaphore')
end
local waiters, leases = {}, {}
local queued = redis.call('zrange', KEYS[2], 0, 99, 'withscores')
for i = 1, #queued, 2 do
  local client, count = string.match(queued[i], '^[^.]+%.(%S+) %d+ (%d+) ')
  for _, field in ipairs({ client, count, queued[i + 1] }) do waiters[#waiters + 1] = field end
end
local from = ARGV[1] == '' and string.format('(%.0f', nowUs) or ARGV[1]
local ends = redis.call('zrange', KEYS[1], from, '+inf', 'byscore', 'limit', 0, ARGV[2], 'withscores')
for i = 1, #ends, 2 do
  local holder, count = string.match(ends[i], '^(%S+) (%d+)$')
  local taken = {}
  for n = 1, slots and tonumber(count) or 0 do
    local score = redis.call('zscore', KEYS[1], '^' .. holder .. ' ' .. n)
    if score then taken[n] = score - TAKEN_SLOT_SCORE end
  end
  local token = string.sub(redis.call('zscore', KEYS[1], '=' .. holder), 2)
  for _, field in ipairs({ string.sub(holder, 27), count, token, table.concat(taken, ','), ends[i + 1] }) do
    leases[#leases + 1] = field
  end
end
--! overload-state
local overload = overloadState(KEYS[2], KEYS[3])
return { string.format('%.0f', nowUs), limit or '', tostring(redis.call('zcard', KEYS[2])), waiters, overload, leases }
