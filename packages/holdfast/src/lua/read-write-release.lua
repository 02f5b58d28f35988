-- Ends a lease that is still this holder's, whatever its mode, and serves the queue. With a member it also leaves the queue,
-- which may be what those behind it waited for.
-- KEYS[1] leases
-- KEYS[2] turns
-- KEYS[3] offers
-- ARGV[1] holderId   '' = nobody: only serves the queue
-- ARGV[2] token      '' when a waiter that gives up never received it
-- ARGV[3] member     '' = was not in the queue
-- ARGV[4] takenMs    its place stays taken for this long, without a holder; '0' = it does not
-- ARGV[5] own        the caller's channel, if waiters there are notified through the reply; '' = none
-- Returns {'released' or 'expired'} when nobody waits; else also how the queue was served, how many were served, and what
-- waiters on the caller's own channel would have received
local time = redis.call('time')
local nowUs = time[1] * 1000000 + time[2]
if ARGV[3] ~= '' then
  --! mark-alive
  redis.call('zrem', KEYS[2], ARGV[3])
  markAlive(KEYS[3], ARGV[3])
end
local meta = redis.call('zmscore', KEYS[1], '#weight', '#token')
local weight, lastToken = tonumber(meta[1]), -(tonumber(meta[2]) or 0)
if not weight then return { 'expired' } end
--! read-write-state
local mode, endsUs, token = find(ARGV[1])
local mine = mode and (ARGV[2] == '' or ARGV[2] == token)
local status = mine and endsUs > nowUs and 'released' or 'expired'
if mine then leave(ARGV[1], mode) end
if ARGV[4] ~= '0' and status == 'released' then
  --! placeholder-id
  --! wake-waiters
  local its = nobody(ARGV[1], token)
  weight = weight + weights[mode]
  redis.call('zadd', KEYS[1], nowUs + ARGV[4] * 1000, its .. ' ' .. mode, -token, '=' .. its, weight, '#weight')
  askAnew(KEYS[2])
  return { status }
end
if redis.call('exists', KEYS[2]) == 0 then return { status } end

--! read-write-change
--! read-write-drop
--! offers
--! read-write-serve
local more = dropEnded()
local near = { channel = ARGV[5] }
local served, given = serve(nil, near)
return { status, (more and served == 'full') and 'more' or served, given, unpack(near) }
