--! lock/fence
--! queue/offers
--! queue/overload
--! queue/restart-grace

-- Raises the fence, and returns the token of the next holder. For a quorum that is the stamp, the token that
-- the caller proposes to all nodes; or nothing if there is no stamp above the fence.
local function raiseFence(fence, now, stamp, isQuorum)
  if isQuorum and not stamp then return nil end
  local token = isQuorum and stamp or now
  -- One command is enough, unless the clock was set back or nobody has waited until now.
  if redis.call('zadd', fence, 'xx', 'gt', 'ch', token, 'queued') == 0 then
    local last, member = lastToken(fence)
    if isQuorum and tonumber(stamp) <= last then return nil end
    token = isQuorum and stamp or nextToken(now, last)
    keepToken(fence, token, 'queued', member)
  end
  redis.call('pexpire', fence, stamp and tostring(QUORUM_FENCE_TTL_MS) or tostring(FENCE_TTL_MS))
  return token
end

-- Hands the lock to the first waiter whose process is subscribed on this server, and drops those ahead of it.
-- The subscription is checked before the message is sent, because PUBLISH also reaches the subscribers of
-- replicas without counting them, and they would believe that they hold the lock.
--
-- A subscribed waiter gets its full lease or an offer, or is skipped: see offers.lua. Under overload, a newer
-- waiter may go first: see overload.lua.
--
-- A waiter whose process was not subscribed when it joined has an odd `leaseMs`, and polls until it is
-- subscribed. In its first half second it does not count as dead: it gets the lock for half a second without
-- a message, and finds that out when it polls. The same applies after a restart: see restart-grace.lua.
--
-- A waiter of a quorum (kind q, or r for a sharded channel) gets this node's vote with the caller's stamp. It
-- holds the lock if a majority has given it the same stamp. If the stamp is not above the fence, the lock is
-- only reserved for it for a moment, with token 0, and it is told to poll all nodes.
--
-- Parameters, of which those after `now` are optional:
--   lock, fence, queue, offers   the keys
--   now     the time in µs, as text
--   self    the caller's holderId, if it wants the lock itself
--   stamp   the token for a waiter of a quorum
--   own     the caller's channel. The message for a waiter there is the second result, and is not published
--   first   {entry, ticket} of a waiter that the caller has already popped
-- Returns one of:
--   'given'   a waiter has the lock
--   'self'    the caller was first
--   'empty'   no live waiter is left
--   'more'    the bound on the work of one call is reached: call again
--   'mute'    the user may not run PUBSUB or PUBLISH. The caller then frees or takes the lock
local function handOff(lock, fence, queue, offers, now, self, stamp, own, first)
  for _ = 1, MAX_PER_CALL do
    -- Pop the next waiter. If overload puts another one first, swap them.
    first = first or redis.call('zpopmin', queue)
    local entry, ticket = first[1], first[2]
    if not entry then return 'empty' end
    local chosen, record = nextInLine(queue, offers, first, now, nil, stamp)
    if chosen ~= first then
      redis.call('zadd', queue, ticket, entry)
      entry, ticket = chosen[1], chosen[2]
      redis.call('zrem', queue, entry)
    end
    if record then countTurn(offers, record, now) end

    -- Parse its entry (docs/internals/protocol.md, "Formats").
    local holder, leaseMs, kind, channel = string.match(entry, '^(%S+) (%d+) ([psqr]) (.*)$')
    if holder == self then return 'self' end
    local sharded, isQuorum = kind == 's' or kind == 'r', kind == 'q' or kind == 'r'

    -- Decide what it gets. `terms` is for a subscribed waiter of another process, and `graceMs` is the short
    -- lease of one that may yet subscribe. `refusal` is the error of a pub/sub command.
    local subscribed, terms, graceMs, refusal = channel == own, nil, nil, nil
    if not subscribed then
      local reply = redis.pcall('pubsub', sharded and 'shardnumsub' or 'numsub', channel)
      local subscribers = reply[2]
      if not subscribers then
        refusal = reply.err
      elseif subscribers > 0 then
        subscribed, terms = true, termsFor(offers, channel, ticket, leaseMs, now)
      elseif joinedUnsubscribed(leaseMs) and now - ticket < SUBSCRIBE_GRACE_US then
        graceMs = SUBSCRIBE_GRACE_LEASE_MS
      elseif not isQuorum then
        graceMs = restartGraceMs(now - ticket, now)
      end
    end

    if terms == 'skip' then
      -- Its process has left an offer unanswered. Tell it to poll, so that it rejoins if it is alive.
      redis.pcall(sharded and 'spublish' or 'publish', channel, holder .. ' ask')
    elseif subscribed or graceMs then
      -- Give it the lock, and notify it.
      local token = raiseFence(fence, now, subscribed and stamp, isQuorum)
      if graceMs or not token then leaseMs = math.min(tonumber(leaseMs), graceMs or SUBSCRIBE_GRACE_LEASE_MS) end
      if terms == 'offer' then leaseMs = offer(offers, channel, leaseMs, now) end
      -- The lock is written first, so that a script that the server refuses half-way has not told anybody
      -- that it holds the lock.
      redis.call('set', lock, holder .. ':' .. (token or '0'), 'px', leaseMs)
      if not subscribed then return 'given' end
      local message
      if token then
        message = table.concat({ holder, token, now, terms == 'offer' and '0' or leaseMs }, ' ')
      else
        message = holder .. ' ask'
      end
      if channel == own then return 'given', message end
      local sent = redis.pcall(sharded and 'spublish' or 'publish', channel, message)
      if type(sent) == 'number' then return 'given' end
      refusal = sent.err
    end

    -- If pub/sub was refused, put the waiter back. Otherwise it is dead or skipped, and stays out of the
    -- queue.
    if refusal then
      redis.call('zadd', queue, ticket, entry)
      return 'mute'
    end
    first = nil
  end
  return 'more'
end
