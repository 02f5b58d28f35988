-- Atomically downgrades a lease to a reader, or undoes its upgrade, and serves the queue.
-- KEYS[1] leases
-- KEYS[2] turns
-- KEYS[3] offers
-- ARGV[1] holderId
-- ARGV[2] token      of the lease
-- ARGV[3] number     of the upgrade attempt to undo; '' = downgrade to a reader
-- ARGV[4] upgraded   the token of that upgrade; '' = unknown, which ends the attempt
-- ARGV[5] member     '' = was not in the queue
-- ARGV[6] own        the caller's channel, if waiters there are notified through the reply; '' = none
-- Returns {'done' or 'gone'} if the queue is empty; otherwise also the status of parts/serve.lua, the number
-- of grants, and the messages for the caller's own channel
local holder, number = ARGV[1], tonumber(ARGV[3])
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
if ARGV[5] ~= '' then redis.call('zrem', KEYS[2], ARGV[5]) end
local meta = redis.call('zmscore', KEYS[1], '#weight', '#token', '#last', '^' .. holder, '+' .. holder)
if not meta[1] then return { 'gone' } end
--! read-write-expiry
--! read-write-state
--! read-write-change
--! read-write-settle
local lock = readWriteLock(KEYS[1], nowUs, meta)
local mode, endsUs, token = find(lock, holder)
local mine = mode and endsUs > nowUs and token == ARGV[2]
if mine and not number and mode ~= 'r' then change(lock, holder, mode, 'r', endsUs) end
if mine and number then
  local last = tonumber(meta[5]) or 0
  local isThisUpgrade = mode == 'w' and last == number and (ARGV[4] == '' or tonumber(meta[4]) == -ARGV[4])
  if isThisUpgrade then change(lock, holder, 'w', 'u', endsUs) end
  if ARGV[4] == '' and number >= last then redis.call('zadd', KEYS[1], number + 0.5, '+' .. holder) end
end
local status = mine and 'done' or 'gone'
if redis.call('exists', KEYS[2]) == 0 then
  settle(lock, KEYS[2])
  return { status }
end

--! read-write-drop
--! read-write-serve
local more = dropExpired(lock)
local own = { channel = ARGV[6] }
local served, given = serveTurns(lock, KEYS[2], KEYS[3], nil, own)
settle(lock, KEYS[2])
return { status, (more and served == 'full') and 'more' or served, given, unpack(own) }
