-- Sets the expiry of the slots that this holder still has on one node of a quorum. Never takes a new one.
-- KEYS[1] slotsKey    the semaphore's hash: see parts/slots.lua
-- ARGV[1] leaseValue  the caller's 'holderId:token'
-- ARGV[2] ttlMs       the length of the lease, from now
-- ARGV[3] shortens    optional; without it, a later expiry is kept
-- Returns those slots, such as '3,7', or '' if there are none.
-- A '+' at the end means that the lease lasts over a second longer than requested, e.g. because the clock was
-- set back.
local slotsKey = KEYS[1]
local leaseValue, ttlMs, shortens = ARGV[1], ARGV[2], ARGV[3]

--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
--! slots
local node = { key = slotsKey, nowUs = nowUs }
local holder, token = string.match(leaseValue, '^([^:]+):(%d+)$')

-- Rewrite each unexpired slot that has the lease's token.
local renewed, mark = {}, ''
for slot in slotsOf(node, holder) do
  local _, slotToken, ends = slotAt(node, slot)
  if slotToken == token and ends > nowUs then
    if shortens or ends < nowUs + ttlMs * 1000 then take(node, slot, holder, token, ttlMs) end
    if not shortens and (ends - nowUs) / 1000 - ttlMs > OVERLONG_MS then mark = '+' end
    renewed[#renewed + 1] = slot
  end
end
return table.concat(renewed, ',') .. mark
