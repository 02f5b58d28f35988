-- Restores the vote of a node that has lost slots, for a holder that has just renewed them on a majority. A
-- fence never goes down. The holder's other slots on this node are freed: in a hand-off, a node may have
-- chosen different slots from the majority. It replaces the same votes as top-up.lua.
-- KEYS[1] permits
-- ARGV[1] value     holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] slots     '3,7'
-- Returns 'topped up'
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
--! slots
local node = { key = KEYS[1], nowUs = nowUs }
local holder, token = string.match(ARGV[1], '^([^:]+):(%d+)$')
for slot in slotsOf(node, holder) do
  if not string.find(',' .. ARGV[3] .. ',', ',' .. slot .. ',', 1, true) then drop(node, slot, holder) end
end
for slot in string.gmatch(ARGV[3], '%d+') do
  local other, otherToken, ends = slotAt(node, slot)
  if ends <= nowUs or (other == holder and otherToken ~= token) then take(node, slot, holder, token, ARGV[2]) end
end
return 'topped up'
