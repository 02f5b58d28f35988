--! quorum-semaphore/slots

-- Returns free slots to reserve, and their greatest fence. The stamp decides where to begin, so that all nodes
-- choose the same slots for this caller, and different ones for concurrent callers. A waiter takes the lowest
-- slots, as in a hand-off.
local function chooseAny(node, ballot, free, waits)
  local from, skipped, chosen = waits and 0 or ballot.stamp % ballot.limit, 0, {}
  while skipped < #free and tonumber(free[skipped + 1]) < from do skipped = skipped + 1 end
  for i = 1, ballot.permits do chosen[i] = free[(skipped + i - 1) % #free + 1] end
  return chosen, math.max(unpack(fencesOf(node, chosen)))
end
