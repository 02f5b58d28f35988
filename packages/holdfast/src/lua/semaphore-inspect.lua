-- Returns who holds permits and who waits, for `inspect`: only what follows the secret part of a holderId. Reads only.
-- KEYS[1] permits
-- KEYS[2] waiters
-- ARGV[1] from       only leases that end then or later, in µs, the first to end first; '(' before it: later; '' = those that have not ended
-- ARGV[2] count      page size
-- Returns {nowUs, limit or '', queueLength, {clientId, permits, ticket, …}, {holder, permits, token, slots, endsUs, …}}; all strings
local time = redis.call('time')
local nowUs = time[1] * 1000000 + time[2]
local limit, slots = unpack(redis.call('zmscore', KEYS[1], '#limit', '#slots'))
if not limit and redis.call('exists', KEYS[1]) == 1 then
  return redis.error_reply('WRONGTYPE a sorted set that is no semaphore')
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
  local whose, count = string.match(ends[i], '^(%S+) (%d+)$')
  local taken = {}
  for n = 1, slots and tonumber(count) or 0 do
    local at = redis.call('zscore', KEYS[1], '^' .. whose .. ' ' .. n)
    if at then taken[n] = at - 4000000 end
  end
  local its = string.sub(redis.call('zscore', KEYS[1], '=' .. whose), 2)
  for _, field in ipairs({ string.sub(whose, 27), count, its, table.concat(taken, ','), ends[i + 1] }) do leases[#leases + 1] = field end
end
return { string.format('%.0f', nowUs), limit or '', tostring(redis.call('zcard', KEYS[2])), waiters, leases }
