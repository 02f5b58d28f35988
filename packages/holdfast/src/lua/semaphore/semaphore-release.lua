-- Releases permits if this holder still has them, and hands them to the next live waiters. With a member, it
-- also dequeues that waiter, which may unblock those behind it.
-- KEYS[1] permits
-- KEYS[2] waiters
-- KEYS[3] offers
-- ARGV[1] holderId   '' = only serve the queue
-- ARGV[2] permits
-- ARGV[3] token      '' when a waiter that gives up never received it
-- ARGV[4] slotted    '1' = each permit has a slot
-- ARGV[5] member     '' = was not in the queue
-- ARGV[6] takenMs    the permits stay reserved for this long, without a holder; '0' = no reservation
-- ARGV[7] own        the caller's channel, if waiters there are notified through the reply; '' = none
-- ARGV[8] report     optional; as for release.lua
-- Returns 'released' or 'expired'. If it has served the queue: {that, the status of parts/serve.lua, the
-- number of grants, the messages for the caller's own channel…}

-- This is parts/now-us.lua written out, so that a free semaphore does not pay for defining a function.
local time = redis.pcall('time')
if time.err then return redis.error_reply('ERR TIME failed in a script: ' .. time.err) end
local nowUs = time[1] * 1000000 + time[2]
if ARGV[5] ~= '' then
  --! mark-alive
  redis.call('zrem', KEYS[2], ARGV[5])
  markAlive(KEYS[3], ARGV[5])
end
if ARGV[8] then
  --! gave-up
  gaveUp(KEYS[2], KEYS[3], ARGV[1], ARGV[8])
end
local lease = redis.call('zmscore', KEYS[1], ARGV[1] .. ' ' .. ARGV[2], '=' .. ARGV[1])
local mine = lease[1] and (ARGV[3] == '' or lease[2] == '-' .. ARGV[3] or tonumber(lease[2]) == -ARGV[3])
local status = mine and lease[1] + 0 > nowUs and 'released' or 'expired'
if ARGV[6] ~= '0' and status == 'released' then
  local cooling = ARGV[1] .. ' 0' .. ARGV[2]
  redis.call('zrem', KEYS[1], ARGV[1] .. ' ' .. ARGV[2])
  redis.call('zadd', KEYS[1], nowUs + ARGV[6] * 1000, cooling)
  --! wake-on-cooldown
  wakeOnCooldown(KEYS[1], KEYS[2])
  return status
end
--! leave
if mine then leave(KEYS[1], ARGV[1], ARGV[2], ARGV[4] == '1') end
if redis.call('exists', KEYS[2]) == 0 then return status end

-- From here on there are waiters. Without a limit (the key is gone), they have to poll.
local meta = redis.call('zmscore', KEYS[1], '#limit', '#token', '#held')
if not meta[1] then return status end
--! semaphore-serve
local semaphore = {
  key = KEYS[1], now = time[1] .. string.sub('00000' .. time[2], -6), nowUs = nowUs,
  limit = meta[1] + 0, held = (meta[3] or 0) + 0, lastToken = -(meta[2] or 0),
}
local more = dropExpired(semaphore)
local own = { channel = ARGV[7] }
local served, given = servePermits(semaphore, KEYS[2], KEYS[3], nil, own)
return { status, (more and served == 'full') and 'more' or served, given, unpack(own) }
