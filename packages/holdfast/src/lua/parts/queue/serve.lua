--! queue/offers
--! queue/overload
--! queue/restart-grace

-- Serves the queue of a semaphore or read-write lock: grants to waiters in FIFO order while their requests
-- fit. As in hand-off.lua, the subscriber check and the write precede the message, and a new waiter need not
-- be subscribed yet. One call handles at most 500 waiters, and about 2,000 slots.
--
-- Parameters, of which the last two are optional:
--   assess  function(wants, ageUs), where `wants` is the request as its queue entry has it, and `ageUs` is
--           the time minus its ticket. Returns whether it fits (true, false for "not yet", or nil for
--           "never"), for how many µs it has waited, and whether it may get an offer
--   grant   function(holder, wants, leaseMs, requestedMs), which writes the lease. Returns its token, its
--           length in ms, a function that undoes it, and optionally the list of its slots
--   hasRoom function(), which returns whether the smallest request would fit: see overload.lua
--   queue, offers   the keys
--   nowUs   the time
--   self    the caller's holderId, if it wants a lease itself
--   own     a list, to which the messages for `own.channel` are appended instead of being published
-- Returns a status, and the number of grants:
--   'empty'   no waiter is left
--   'full'    the first waiter's request does not fit
--   'self'    the caller is first, and its request fits
--   'more'    the bound on the work of one call is reached: call again
--   'mute'    the user may not run PUBSUB or PUBLISH
local function serve(assess, grant, hasRoom, queue, offers, nowUs, self, own)
  local given, slotCount = 0, 0
  for _ = 1, MAX_PER_CALL do
    -- Find the next waiter, as {entry, ticket}, and parse its entry (docs/internals/protocol.md, "Formats").
    local first = redis.call('zrange', queue, '0', '0', 'withscores')
    if not first[1] then return 'empty', given end
    local record
    first, record = nextInLine(queue, offers, first, nowUs, hasRoom)
    local holder, requestedMs, wants, kind, channel = string.match(first[1], '^(%S+) (%d+) (.-) ([ps]) (.*)$')
    local leaseMs = requestedMs
    local grantable, waitedUs, mayOffer = assess(wants, nowUs - first[2])

    -- Check that it is alive. `subscribers` is {channel, count}, or false for the caller and its own channel,
    -- which need no check. `graceMs` is the short lease of a waiter that may yet subscribe.
    local isOwn = own and channel == own.channel
    local subscribers = holder ~= self and not isOwn
      and redis.pcall('pubsub', kind == 's' and 'shardnumsub' or 'numsub', channel)
    if subscribers and subscribers.err then return 'mute', given end
    local graceMs = subscribers and subscribers[2] == 0
      and (joinedUnsubscribed(leaseMs) and waitedUs < SUBSCRIBE_GRACE_US and SUBSCRIBE_GRACE_LEASE_MS
        or restartGraceMs(waitedUs, nowUs))
    local subscribed = not subscribers or subscribers[2] > 0 or graceMs
    if graceMs then leaseMs = math.min(tonumber(leaseMs), graceMs) end
    local terms = subscribers and subscribers[2] > 0 and mayOffer
      and termsFor(offers, channel, first[2], leaseMs, nowUs)
    if terms == 'skip' then grantable = nil end

    -- A live waiter that does not fit yet blocks the queue. Any other leaves it.
    if subscribed and grantable == false then return 'full', given end
    redis.call('zrem', queue, first[1])
    if record and given == 0 then countTurn(offers, record, nowUs) end
    if holder == self then return 'self', given end

    -- Write the grant. A live waiter that is skipped or can never fit is told to poll instead.
    local message = holder .. ' ask'
    local token, undo, slots
    if subscribed and grantable then
      if terms == 'offer' then leaseMs = offer(offers, channel, leaseMs, nowUs) end
      token, leaseMs, undo, slots = grant(holder, wants, leaseMs, requestedMs)
      message = string.format('%s %s %.0f %s', holder, token, nowUs, terms == 'offer' and '0' or leaseMs)
      if slots then message = message .. ' ' .. table.concat(slots, ',') end
    end

    -- Notify it. If the message is refused, undo the grant, and put the waiter back.
    if isOwn then own[#own + 1] = message end
    local sent = isOwn or graceMs or not subscribed
      or redis.pcall(kind == 's' and 'spublish' or 'publish', channel, message)
    if type(sent) == 'table' then
      if undo then undo() end
      redis.call('zadd', queue, first[2], first[1])
      return 'mute', given
    end
    if token then given = given + 1 end
    if slots then slotCount = slotCount + #slots end
    if slotCount >= MAX_SLOTS_PER_CALL then return 'more', given end
  end
  return 'more', given
end
