-- Releases a lease in any mode if this holder still has it, and serves the queue. With a member, it also
-- dequeues that waiter, which may unblock the waiters behind it.
-- KEYS[1] leases
-- KEYS[2] turns
-- KEYS[3] offers
-- ARGV[1] holderId   '' = only serve the queue
-- ARGV[2] token      '' when a waiter that gives up never received it
-- ARGV[3] member     '' = was not in the queue
-- ARGV[4] takenMs    the lease stays reserved for this long, without a holder; '0' = no reservation
-- ARGV[5] own        the caller's channel, if waiters there are notified through the reply; '' = none
-- ARGV[6] report     optional; as for release.lua
-- Returns {'released' or 'expired'} if the queue is empty; otherwise also the status of parts/serve.lua, the
-- number of grants, and the messages for the caller's own channel
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
if ARGV[3] ~= '' then
  --! mark-alive
  redis.call('zrem', KEYS[2], ARGV[3])
  markAlive(KEYS[3], ARGV[3])
end
if ARGV[6] then
  --! gave-up
  gaveUp(KEYS[2], KEYS[3], ARGV[1], ARGV[6])
end
local meta = redis.call('zmscore', KEYS[1], '#weight', '#token', '#last')
if not meta[1] then return { 'expired' } end
--! read-write-expiry
--! read-write-state
--! read-write-settle
local lock = readWriteLock(KEYS[1], nowUs, meta)
local mode, endsUs, token = find(lock, ARGV[1])
local mine = mode and (ARGV[2] == '' or ARGV[2] == token)
local status = mine and endsUs > nowUs and 'released' or 'expired'
if mine then leave(lock, ARGV[1], mode) end
if ARGV[4] ~= '0' and status == 'released' then
  --! placeholder-id
  --! wake-waiters
  local placeholder = placeholderId(ARGV[1], token)
  lock.weight = lock.weight + weightOf(mode)
  redis.call('zadd', KEYS[1], nowUs + ARGV[4] * 1000, placeholder .. ' ' .. mode, -token, '=' .. placeholder,
    lock.weight, '#weight')
  settle(lock, KEYS[2], true)
  wakeWaiters(KEYS[2])
  return { status }
end
local wasLong = mine and endsUs - nowUs > SHORT_LEASE_MS * 1000
if redis.call('exists', KEYS[2]) == 0 then
  settle(lock, KEYS[2], wasLong)
  return { status }
end

--! read-write-drop
--! read-write-serve
local more = dropExpired(lock)
local own = { channel = ARGV[5] }
local served, given = serveTurns(lock, KEYS[2], KEYS[3], nil, own)
settle(lock, KEYS[2], wasLong)
return { status, (more and served == 'full') and 'more' or served, given, unpack(own) }
