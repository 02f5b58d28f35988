-- Releases slots if this holder still has them, and hands them to the next waiters whose requests fit.
-- KEYS[1] permits
-- KEYS[2] waiters
-- KEYS[3] offers
-- ARGV[1] value       holderId:token, or the holderId alone for all slots of one acquire
-- ARGV[2] stamp       the first waiter's token; '' = nobody is served (see retract.lua)
-- ARGV[3] member      the queue entry to remove; '' = none
-- ARGV[4] ticket      requeues the entry at this position instead; '' = do not
-- ARGV[5] queueTtlMs
-- ARGV[6] takenMs     optional; the slots stay reserved for this long, without a holder; '' = they do not
-- ARGV[7] report      optional; as for release.lua
-- Returns 'released', 'given', 'mute' or 'expired'
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local limit = tonumber(string.match(redis.call('hget', KEYS[1], 'limit') or '', '^%d+')) or 0
--! slots
--! serve-slots
--! placeholder-id
--! wake-waiters
local node = { key = KEYS[1], nowUs = nowUs, limit = limit }
if ARGV[3] ~= '' then
  --! mark-alive
  redis.call('zrem', KEYS[2], ARGV[3])
  markAlive(KEYS[3], ARGV[3])
end
if ARGV[7] then
  --! gave-up
  gaveUp(KEYS[2], KEYS[3], ARGV[1], ARGV[7])
end
local holder, token = string.match(ARGV[1], '^([^:]+):?(%d*)$')
local outcome, takenMs = 'expired', ARGV[6] ~= '' and ARGV[6]
for slot in slotsOf(node, holder) do
  local _, slotToken = slotAt(node, slot)
  if token == '' or slotToken == token then
    if takenMs then
      take(node, slot, placeholderId(holder, slotToken), slotToken, takenMs)
    else
      drop(node, slot, holder)
    end
    outcome = 'released'
  end
end
if ARGV[2] ~= '' and limit > 0 then
  local served, given = serveSlots(node, KEYS[2], KEYS[3], '', tonumber(ARGV[2]))
  if outcome == 'released' and given > 0 then outcome = 'given' end
  if outcome == 'released' and served == 'mute' then outcome = 'mute' end
end
if takenMs then wakeWaiters(KEYS[2]) end
if ARGV[4] ~= '' then
  --! join
  join(KEYS[2], ARGV[3], ARGV[4], '', ARGV[5])
end
return outcome
