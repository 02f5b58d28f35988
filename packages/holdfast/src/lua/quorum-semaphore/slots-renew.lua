-- Sets the expiry of the slots that this holder still has. Never creates one.
-- KEYS[1] slotsKey
-- ARGV[1] leaseValue  holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] shortens    optional; without it, a later expiry is kept
-- Returns the slots: '3,7'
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
