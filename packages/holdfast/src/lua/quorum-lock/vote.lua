-- The vote of one node of a quorum on one attempt. If the node refuses, the waiter gets a place in its queue.
-- If the lock is free but others wait, the first caller reserves it for the first waiter.
-- A stale stamp reserves a free lock for the caller's next attempt, so that nearer callers cannot keep
-- raising the fence in between.
-- KEYS[1] lock
-- KEYS[2] fence
-- KEYS[3] queue
-- KEYS[4] offers
-- ARGV[1] holderId
-- ARGV[2] ttlMs
-- ARGV[3] stamp         becomes the fencing token when a majority accepts it; the lock's value is
--                       holderId:stamp
-- ARGV[4] member        the waiter's queue entry; '' = does not wait
-- ARGV[5] ticket        its queue position, the same on all nodes
-- ARGV[6] queueTtlMs
-- Returns {'yes', nowUs, wasReserved}, {'stale', nowUs, fence} or {'held', nowUs, who, remainingMs, foreign,
-- rank, isNew}; all strings
--! fence
local waits = ARGV[4] ~= ''
--! mark-alive
if waits then markAlive(KEYS[4], ARGV[4]) end
--! now-text
local now, clockError = clockText()
if clockError then return clockError end
local value = redis.call('get', KEYS[1])
-- The value belongs to an attempt of the same acquire, or is a reservation for it.
local mine = value and string.sub(value, 1, #ARGV[1] + 1) == ARGV[1] .. ':'

if mine and tonumber(string.sub(value, #ARGV[1] + 2)) >= tonumber(ARGV[3]) then
  local fence = lastToken(KEYS[2])
  -- A delayed or duplicated vote may arrive while the caller holds the lease, so it changes nothing.
  if tonumber(ARGV[3]) <= fence or value ~= ARGV[1] .. ':' .. ARGV[3] then
    return { 'stale', now, string.format('%.0f', fence) }
  end
  -- take.lua has set the value without raising the fence or checking the queue.
  redis.call('del', KEYS[1])
  value, mine = false, false
end

local served
if not value and redis.call('exists', KEYS[3]) == 1 then
  if waits then redis.call('zadd', KEYS[3], 'nx', ARGV[5], ARGV[4]) end
  --! hand-off
  served = handOff(KEYS[1], KEYS[2], KEYS[3], KEYS[4], now, ARGV[1], ARGV[3])
  if served == 'given' or served == 'more' then value = redis.call('get', KEYS[1]) or '' end
end

if not value or mine then
  local fence, member = lastToken(KEYS[2])
  -- Strictly greater: any two majorities have a node in common, and there the later one has the greater
  -- stamp.
  if tonumber(ARGV[3]) <= fence then
    if served == 'self' then
      redis.call('zadd', KEYS[3], ARGV[5], ARGV[4])
      redis.call('pexpire', KEYS[3], ARGV[6])
    end
    -- An equal stamp is most likely a duplicate that arrives after its release.
    if tonumber(ARGV[3]) < fence then
      redis.call('set', KEYS[1], ARGV[1] .. ':' .. ARGV[3], 'px', math.min(tonumber(ARGV[2]), RESERVATION_MS))
      -- While the fence is 'alone', the plain ZADD of an earlier version raises it even if the lock is taken.
      keepToken(KEYS[2], string.format('%.0f', fence), 'queued', member)
      redis.call('pexpire', KEYS[2], tostring(QUORUM_FENCE_TTL_MS))
    end
    return { 'stale', now, string.format('%.0f', fence) }
  end
  if waits then redis.call('zrem', KEYS[3], ARGV[4]) end
  keepToken(KEYS[2], ARGV[3], redis.call('exists', KEYS[3]) == 1 and 'queued' or 'alone', member)
  -- Two days: longer than any lease and the time for which a client trusts that the fence is there (see
  -- known-fences.ts).
  redis.call('pexpire', KEYS[2], tostring(QUORUM_FENCE_TTL_MS))
  redis.call('set', KEYS[1], ARGV[1] .. ':' .. ARGV[3], 'px', ARGV[2])
  return { 'yes', now, value == ARGV[1] .. ':0' and '1' or '0' }
end

-- Distinguishes holders from each other, without the secret part.
local who = string.sub(redis.sha1hex(value), 1, 12)
local foreign = (value ~= '' and string.sub(value, 1, 4) ~= 'hf1-') and '1' or '0'
local held = { 'held', now, who, redis.call('pttl', KEYS[1]), foreign, '0', '0' }
if not waits then return held end

--! join
local _, isNew, rank = join(KEYS[3], ARGV[4], ARGV[5], now, ARGV[6])
--! mark-queued
markQueued(KEYS[2])
held[6], held[7] = rank, isNew
return held
