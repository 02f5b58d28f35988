-- Serves the queue of a semaphore on one node of a quorum. See slots.lua for slots, their fences and `node`.
--! slots
--! used-tokens
--! offers
--! overload

-- Returns the lowest of the `free` slots whose fences are below the stamp, or false if there are too few.
local function choose(node, free, permits, stamp)
  local chosen = {}
  for _, slot in ipairs(free) do
    if #chosen < permits and stamp > fenceOf(node, slot) then chosen[#chosen + 1] = slot end
  end
  return #chosen == permits and chosen
end

-- Whether a holder has an unexpired slot on this node. It is then not treated as a waiter: its attempt is in
-- flight or has won, or a late command has requeued it. Slots that a majority has granted must keep their
-- token. A failed attempt rejoins at its old position.
local function holds(node, holder)
  for slot in slotsOf(node, holder) do
    local _, _, ends = slotAt(node, slot)
    if ends > node.nowUs then return true end
  end
end

-- Gives waiters this node's vote for the lowest free slots, in FIFO order, while enough are free. A waiter
-- holds the slots once a majority agrees. As in hand-off.lua, the subscriber check and the write precede the
-- message. A new waiter that is not subscribed yet polls, and keeps its turn.
--
-- Grants get the unused tokens from `stamp` upwards, so nodes with the same state agree on them. `self` is
-- the caller's holderId, or ''. Returns a status and the number of grants, like serve.lua, except that 'self'
-- does not mean that the caller's slots are free.
local function serveSlots(node, queue, offers, self, stamp)
  local given = 0
  local function hasRoom() return #freeFor(node, '') > 0 end
  for _ = 1, MAX_PER_CALL do
    -- Find the next waiter, as {entry, ticket}, and parse its entry (docs/internals/protocol.md, "Formats").
    local first = redis.call('zrange', queue, 0, 0, 'withscores')
    if not first[1] then return 'empty', given end
    local record
    first, record = nextInLine(queue, offers, first, node.nowUs, hasRoom, stamp)
    local holder, leaseMs, permits, kind, channel = string.match(first[1], '^(%S+) (%d+) (%d+) %d ([qr]) (.*)$')
    permits = tonumber(permits)
    if holder == self then return 'self', given end

    -- Check that it still waits. reply[2] is the number of subscribers of its channel.
    local reply = redis.pcall('pubsub', kind == 'r' and 'shardnumsub' or 'numsub', channel)
    if reply.err then return 'mute', given end
    if reply[2] == 0 and joinedUnsubscribed(leaseMs) and node.nowUs - first[2] < SUBSCRIBE_GRACE_US
      and not holds(node, holder) then return 'full', given end
    local waits = reply[2] > 0 and not holds(node, holder)
    local terms = waits and termsFor(offers, channel, first[2], leaseMs, node.nowUs)

    -- Choose its token and its slots. Stop if it has to wait for more of them.
    local free = waits and terms ~= 'skip' and permits <= node.limit and freeFor(node, holder)
    if free and #free < permits then return 'full', given end
    while free and isUsed(node, stamp) do stamp = stamp + 1 end
    local chosen = free and choose(node, free, permits, stamp)

    -- Write the grant. A live waiter that gets none is told to poll instead.
    local message = holder .. ' ask'
    if chosen then
      local token = string.format('%.0f', stamp)
      stamp = stamp + 1
      if terms == 'offer' then leaseMs = offer(offers, channel, leaseMs, node.nowUs) end
      for _, slot in ipairs(chosen) do take(node, slot, holder, token, leaseMs) end
      message = table.concat({ holder, token, string.format('%.0f', node.nowUs),
        terms == 'offer' and '0' or leaseMs, table.concat(chosen, ',') }, ' ')
    end

    -- Dequeue and notify it. If the message is refused, undo the grant, and put the waiter back.
    redis.call('zrem', queue, first[1])
    if record and given == 0 then countTurn(offers, record, node.nowUs) end
    local sent = not waits or redis.pcall(kind == 'r' and 'spublish' or 'publish', channel, message)
    if type(sent) == 'table' then
      for _, slot in ipairs(chosen or {}) do drop(node, slot, holder) end
      redis.call('zadd', queue, first[2], first[1])
      return 'mute', given
    end
    given = given + (chosen and 1 or 0)
  end
  return 'more', given
end
