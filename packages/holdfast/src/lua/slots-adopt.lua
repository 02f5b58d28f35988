-- Gives what a lease has at this node to another holder. See adopt.lua.
-- KEYS[1] permits
-- ARGV[1] from      holderId:token; or the holderId alone, or a prefix of it
-- ARGV[2] holderId  who gets it
-- ARGV[3] stamp     its new token; where an adoption is taken back, the one before
-- ARGV[4] ttlMs     a later expiry stays if `from` has a token; '' undoes an adoption, and keeps the expiry
-- ARGV[5] slot      one that the lease had
-- ARGV[6] cooldownMs  optional; the lease counts as expired if no more than this is left
-- Returns {'granted' or 'stale', nowUs, slots, fence} or {'gone', nowUs, who}; all strings
local time = redis.call('time')
local nowUs = time[1] * 1000000 + time[2]
local limit
--! slots
--! used-tokens
local now = string.format('%.0f', nowUs)
local from, itsToken = string.match(ARGV[1], '^([^:]+):?(%d*)$')
-- An earlier attempt of this holder may not have been taken back yet.
local holders = { from, ARGV[2] }
if not string.find(from, '.', 1, true) then
  for _, field in ipairs(redis.call('hgetall', KEYS[1])) do
    local holder = string.match(field, '^=(.+)')
    if holder and holder ~= ARGV[2] and string.sub(holder, 1, #from) == from then holders[#holders + 1] = holder end
  end
end
local found, fence = {}, 0
for _, holder in ipairs(holders) do
  for slot in slotsOf(holder) do
    local _, its, ends = slotAt(slot)
    local isAdoptable = (itsToken == '' or its == itsToken) and ends > nowUs + (ARGV[6] or 0) * 1000
    if isAdoptable or (holder == ARGV[2] and ends > nowUs) then
      found[#found + 1] = { slot, ends, holder == ARGV[2] }
      if holder ~= ARGV[2] or its ~= ARGV[3] then fence = math.max(fence, isUsed(tonumber(ARGV[3])) and topFence() or 0, fenceOf(slot)) end
    end
  end
end
if #found == 0 then
  local value = redis.call('hget', KEYS[1], ARGV[5])
  return { 'gone', now, value and string.sub(redis.sha1hex(value), 1, 12) or 'nobody' }
end
local back = ARGV[4] == ''
local status = (back or tonumber(ARGV[3]) > fence) and 'granted' or 'stale'
local slots = {}
for i, one in ipairs(found) do
  slots[i] = one[1]
  local keptMs = (back or itsToken ~= '' or one[3]) and (one[2] - nowUs) / 1000 or 0
  if status == 'granted' then take(one[1], ARGV[2], ARGV[3], math.max(keptMs, tonumber(ARGV[4]) or 0)) end
end
return { status, now, table.concat(slots, ','), string.format('%.0f', fence) }
