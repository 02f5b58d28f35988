-- Sets the expiry of the slots that this holder still has. Never creates one.
-- KEYS[1] permits
-- ARGV[1] value     holderId:token
-- ARGV[2] ttlMs
-- ARGV[3] shortens  optional; without it, a later expiry is kept
-- Returns the slots: '3,7'
-- A '+' at the end means that the lease lasts over a second longer than requested, e.g. because the clock was
-- set back.
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
--! slots
local node = { key = KEYS[1], nowUs = nowUs }
local holder, token = string.match(ARGV[1], '^([^:]+):(%d+)$')
local renewed, mark = {}, ''
for slot in slotsOf(node, holder) do
  local _, slotToken, ends = slotAt(node, slot)
  if slotToken == token and ends > nowUs then
    if ARGV[3] or ends < nowUs + ARGV[2] * 1000 then take(node, slot, holder, token, ARGV[2]) end
    if not ARGV[3] and (ends - nowUs) / 1000 - ARGV[2] > OVERLONG_MS then mark = '+' end
    renewed[#renewed + 1] = slot
  end
end
return table.concat(renewed, ',') .. mark
