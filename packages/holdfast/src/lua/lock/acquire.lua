-- Takes the lock if it is free and nobody waits. Otherwise joins the queue, or returns how long the lock is
-- taken. If a lease has expired while others wait, the first caller of this script hands the free lock to the
-- queue.
-- KEYS[1] lock
-- KEYS[2] fence
-- KEYS[3] queue
-- KEYS[4] offers
-- ARGV[1] holderId      the lock's value is holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] member        the waiter's queue entry; '' = does not wait
-- ARGV[4] ticket        optional; its queue position, from an earlier reply
-- Returns the token if it has granted the lock; otherwise {'yours', token, leaseMs}, {'busy', remainingMs,
-- foreign} or {'queued', remainingMs, foreign, ticket, rank, isNew, nowUs}; large numbers are strings.
-- foreign: '1' if another library holds it, '2' if the holder uses another prefix, so that its release serves
-- a different queue

-- This is parts/now-text.lua written out, so that a free lock does not pay for defining a function.
local time = redis.pcall('time')
if time.err then return redis.error_reply('ERR TIME failed in a script: ' .. time.err) end
local now = time[1] .. string.sub('00000' .. time[2], -6)
local ticket = ARGV[4] or ''
if ticket == '' then
  -- Without a holder or a queue, the time is the token, provided that it creates or raises the fence.
  -- EXISTS counts a key as often as it is named, so 4 means that only the fence exists. A server that counted
  -- each key once could not reply 4, and would merely miss this shortcut.
  local found = redis.call('exists', KEYS[1], KEYS[3], KEYS[2], KEYS[2], KEYS[2], KEYS[2])
  local raised = found == 0 and redis.call('zadd', KEYS[2], 'gt', now, 'alone')
    or found == 4 and redis.call('zadd', KEYS[2], 'xx', 'gt', 'ch', now, 'alone')
  if raised == 1 then
    redis.call('pexpire', KEYS[2], tostring(FENCE_TTL_MS))
    redis.call('set', KEYS[1], ARGV[1] .. ':' .. now, 'px', ARGV[2])
    return now
  end
end
local waits = ARGV[3] ~= ''
local value = redis.call('get', KEYS[1])
local mine = value and string.sub(value, 1, #ARGV[1]) == ARGV[1]

--! mark-alive
if waits then markAlive(KEYS[4], ARGV[3]) end

-- The confirmation of an offer, a missed grant, or a duplicate request. A delayed duplicate may arrive while
-- the caller holds the lock, so this neither replaces nor shortens the lease.
if mine then
  if waits then redis.call('zrem', KEYS[3], ARGV[3]) end
  redis.call('pexpire', KEYS[1], string.format('%.0f', math.max(tonumber(ARGV[2]), redis.call('pttl', KEYS[1]))))
  local token = string.sub(value, #ARGV[1] + 2)
  return waits and { 'yours', token, ARGV[2] } or token
end

if not value then
  --! fence
  local served = 'empty'
  if redis.call('exists', KEYS[3]) == 1 then
    --! hand-off
    if waits and ticket ~= '' then redis.call('zadd', KEYS[3], 'nx', ticket, ARGV[3]) end
    served = handOff(KEYS[1], KEYS[2], KEYS[3], KEYS[4], now, ARGV[1])
  end
  if served ~= 'given' and served ~= 'more' then
    if served == 'mute' and waits then redis.call('zrem', KEYS[3], ARGV[3]) end
    local last, member = lastToken(KEYS[2])
    local token = nextToken(now, last)
    -- The lock is written last, so that a script that the server refuses half-way (memory, permissions)
    -- leaves nobody holding it.
    keepToken(KEYS[2], token, served == 'empty' and 'alone' or 'queued', member)
    redis.call('set', KEYS[1], ARGV[1] .. ':' .. token, 'px', ARGV[2])
    return token
  end
end

local remainingMs = redis.call('pttl', KEYS[1])
local foreign = (value and string.sub(value, 1, 4) ~= 'hf1-') and '1' or '0'
if not waits then return { 'busy', remainingMs, foreign } end

--! join
local place, isNew, rank = join(KEYS[3], ARGV[3], ticket, now, tostring(QUEUE_TTL_MS))
-- If others wait already, the fence is marked.
if rank == 0 then
  --! mark-queued
  markQueued(KEYS[2])
  -- The fence keeps each grant's token for at least 15 minutes, unless the holder uses another name for this
  -- key.
  local holderToken = value and foreign == '0' and tonumber(string.match(value, ':(%d+)$'))
  if holderToken and holderToken > now - FENCE_KEEPS_TOKEN_US
    and holderToken > (tonumber(redis.call('zrange', KEYS[2], 0, 0, 'withscores')[2]) or 0) then foreign = '2' end
end
return { 'queued', remainingMs, foreign, place, rank, isNew, now }
