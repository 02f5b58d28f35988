-- Asks one node of a quorum to move a vote from a hand-off to other slots, as soon as it can: see
-- parts/quorum-semaphore/move-strays.lua. The caller must never count that vote for the slots that it leaves.
-- KEYS[1] slotsKey    the semaphore's hash: see parts/quorum-semaphore/slots.lua
-- ARGV[1] leaseValue  the vote's 'holderId:token'
-- ARGV[2] slots       the slots that its holder has won or will propose, such as '3,7'
-- Returns 'noted'
-- Bundle: full. Sent: as text until cached.
local slotsKey = KEYS[1]
local leaseValue, slots = ARGV[1], ARGV[2]

--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
--! quorum-semaphore/move-strays
local limit = tonumber(string.match(redis.call('hget', slotsKey, 'limit') or '0', '^%d+'))
moveStrays({ key = slotsKey, nowUs = nowUs, limit = limit }, slots .. '=' .. leaseValue .. ' ')
return 'noted'
