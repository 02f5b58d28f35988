-- Transfers a lease's slots on this node to another holder. See adopt.lua.
-- KEYS[1] permits
-- ARGV[1] from      holderId:token; or the holderId alone, or a prefix of it
-- ARGV[2] holderId  the adopter
-- ARGV[3] stamp     the new token, or the previous one to undo an adoption
-- ARGV[4] ttlMs     a later expiry is kept if `from` has a token; '' undoes an adoption, and keeps the expiry
-- ARGV[5] slot      any slot of the lease
-- ARGV[6] cooldownMs  optional; the lease counts as expired if no more than this is left
-- Returns {'granted' or 'stale', nowUs, slots, fence} or {'gone', nowUs, who}; all strings
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
--! slots
--! used-tokens
local node = { key = KEYS[1], nowUs = nowUs }
local now = string.format('%.0f', nowUs)
local from, fromToken = string.match(ARGV[1], '^([^:]+):?(%d*)$')
-- An earlier attempt of this holder may not have been undone yet.
local holders = { from, ARGV[2] }
if not string.find(from, '.', 1, true) then
  for _, field in ipairs(redis.call('hgetall', KEYS[1])) do
    local holder = string.match(field, '^=(.+)')
    if holder and holder ~= ARGV[2] and string.sub(holder, 1, #from) == from then holders[#holders + 1] = holder end
  end
end
local found, fence = {}, 0
for _, holder in ipairs(holders) do
  for slot in slotsOf(node, holder) do
    local _, slotToken, ends = slotAt(node, slot)
    local isAdoptable = (fromToken == '' or slotToken == fromToken) and ends > nowUs + (ARGV[6] or 0) * 1000
    if isAdoptable or (holder == ARGV[2] and ends > nowUs) then
      found[#found + 1] = { slot, ends, holder == ARGV[2] }
      if holder ~= ARGV[2] or slotToken ~= ARGV[3] then
        fence = math.max(fence, isUsed(node, tonumber(ARGV[3])) and topFence(node) or 0, fenceOf(node, slot))
      end
    end
  end
end
if #found == 0 then
  local value = redis.call('hget', KEYS[1], ARGV[5])
  return { 'gone', now, value and string.sub(redis.sha1hex(value), 1, 12) or 'nobody' }
end
local isUndo = ARGV[4] == ''
local status = (isUndo or tonumber(ARGV[3]) > fence) and 'granted' or 'stale'
local slots = {}
for i, entry in ipairs(found) do
  slots[i] = entry[1]
  local keptMs = (isUndo or fromToken ~= '' or entry[3]) and (entry[2] - nowUs) / 1000 or 0
  if status == 'granted' then take(node, entry[1], ARGV[2], ARGV[3], math.max(keptMs, tonumber(ARGV[4]) or 0)) end
end
return { status, now, table.concat(slots, ','), string.format('%.0f', fence) }
