-- Moves stray votes to the slots that their holders want instead.
--
-- Releases reach the nodes in different orders. So where the others hand slot 3 to X and slot 7 to Y, this node
-- may hand 7 to X, and 3 to Y. If those votes stayed, the next waiters would inherit them, and the nodes would
-- drift apart until few slots had a majority. If they were dropped, this node would serve other waiters early.
--
-- A vote moves only at the request of its own holder (slots-move.lua), and only to slots that are free, or that
-- another such move frees. Until then, the request waits in the field `moves`, such as '3=X:17 7=Y:16 '.
--
-- The new slots are only reserved, with the token 0. No renewal counts them, so a late move cannot give a majority
-- back to a lease that has lost it. The holder's next vote or top-up replaces the reservation.
--! quorum-semaphore/slots

-- Returns the requests that still apply, as a list of {text, vote, slots}.
local function validMoves(node, requests)
  local moves, hasAsked, isWanted = {}, {}, {}
  for text, list, holder, token in string.gmatch(requests, '((%S+)=(%S+):(%d+) )') do
    local votes, slots = leasesOf(node, holder), slotList(list)
    local vote = #votes == 1 and not hasAsked[holder] and votes[1]
    local isValid = vote and vote.token == token and vote.ends > node.nowUs
    -- Only slots-top-up.lua may restore a holder above a lowered limit, since that has to wait for open attempts.
    for _, slot in ipairs(slots) do isValid = isValid and slot + 0 < node.limit and not isWanted[slot] end
    if isValid then
      moves[#moves + 1], hasAsked[holder] = { text = text, vote = vote, slots = slots }, true
      for _, slot in ipairs(slots) do isWanted[slot] = true end
    end
  end
  return moves
end

-- Returns the set of holders whose votes can move now. A move has to wait for a vote that stays, and then holds up
-- the moves that want its own slots.
local function movingHolders(node, moves)
  local isMoving, holdsUp, staying = {}, {}, {}
  for _, move in ipairs(moves) do isMoving[move.vote.holder] = true end
  for _, move in ipairs(moves) do
    for _, other in ipairs(leasesAt(node, move.slots)) do
      if other.ends > node.nowUs then
        holdsUp[other.holder] = holdsUp[other.holder] or {}
        table.insert(holdsUp[other.holder], move.vote.holder)
        if not isMoving[other.holder] then staying[#staying + 1] = other.holder end
      end
    end
  end
  while #staying > 0 do
    for _, holder in ipairs(holdsUp[table.remove(staying)] or {}) do
      if isMoving[holder] then isMoving[holder], staying[#staying + 1] = false, holder end
    end
  end
  return isMoving
end

-- `added` is optional: a further request, in the format of `moves`.
local function moveStrays(node, added)
  local stored = redis.call('hget', node.key, 'moves') or ''
  if stored == '' and not added then return end
  local moves = validMoves(node, stored .. (added or ''))
  local isMoving, ready, waiting = movingHolders(node, moves), {}, {}
  for _, move in ipairs(moves) do
    if isMoving[move.vote.holder] then ready[#ready + 1] = move else waiting[#waiting + 1] = move.text end
  end
  if #waiting == 0 then
    redis.call('hdel', node.key, 'moves')
  elseif table.concat(waiting) ~= stored then
    redis.call('hset', node.key, 'moves', table.concat(waiting))
  end

  -- A slot that the vote keeps is left as it is, since a renewal may have counted it.
  for _, move in ipairs(ready) do drop(node, without(move.vote.slots, move.slots), move.vote.holder) end
  for _, move in ipairs(ready) do
    local vote = move.vote
    take(node, without(move.slots, vote.slots), vote.holder, '0', (vote.ends - node.nowUs) / 1000)
  end
end
