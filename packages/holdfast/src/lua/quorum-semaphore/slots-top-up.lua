-- Restores the vote of a node that has lost slots, for a holder that has just renewed them on a majority. A
-- fence never goes down. The holder's other slots on this node are freed: in a hand-off, a node may have
-- chosen different slots from the majority. It replaces the same votes as top-up.lua.
-- KEYS[1] slotsKey
-- ARGV[1] leaseValue  holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] slots       '3,7'
-- Returns 'topped up'
local slotsKey = KEYS[1]
local leaseValue, ttlMs, slots = ARGV[1], ARGV[2], ARGV[3]

--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
--! slots
local node = { key = slotsKey, nowUs = nowUs }
local holder, token = string.match(leaseValue, '^([^:]+):(%d+)$')
for slot in slotsOf(node, holder) do
  if not string.find(',' .. slots .. ',', ',' .. slot .. ',', 1, true) then drop(node, slot, holder) end
end
for slot in string.gmatch(slots, '%d+') do
  local other, otherToken, ends = slotAt(node, slot)
  if ends <= nowUs or (other == holder and otherToken ~= token) then take(node, slot, holder, token, ttlMs) end
end
return 'topped up'
