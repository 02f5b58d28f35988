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
    -- Pop the next waiter, as {entry, ticket}. If overload puts another one first, swap them.
    first = first or redis.call('zpopmin', queue)
    if not first[1] then return 'empty' end
    local chosen, record = nextInLine(queue, offers, first, now, nil, stamp)
    if chosen ~= first then
      redis.call('zadd', queue, first[2], first[1])
      redis.call('zrem', queue, chosen[1])
      first = chosen
    end
    if record then countTurn(offers, record, now) end

    -- Parse its entry (docs/internals/protocol.md, "Formats").
    local holder, leaseMs, kind, channel = string.match(first[1], '^(%S+) (%d+) ([psqr]) (.*)$')
    if holder == self then return 'self' end
    local sharded, isQuorum = kind == 's' or kind == 'r', kind == 'q' or kind == 'r'

    -- Decide what it gets. `reply` is {channel, number of subscribers}, or an error. `terms` is for a
    -- subscribed waiter of another process, and `graceMs` is the short lease of one that may yet subscribe.
    local reply = channel == own and { own, 1 } or redis.pcall('pubsub', sharded and 'shardnumsub' or 'numsub', channel)
    local subscribed = reply[2] and reply[2] > 0
    local terms = subscribed and channel ~= own and termsFor(offers, channel, first[2], leaseMs, now)
    local graceMs = reply[2] == 0
      and (joinedUnsubscribed(leaseMs) and now - first[2] < SUBSCRIBE_GRACE_US and SUBSCRIBE_GRACE_LEASE_MS
        or not isQuorum and restartGraceMs(now - first[2], now))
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
      local message = token and table.concat({ holder, token, now, terms == 'offer' and '0' or leaseMs }, ' ')
        or holder .. ' ask'
      if channel == own then return 'given', message end
      if not subscribed then return 'given' end
      reply = redis.pcall(sharded and 'spublish' or 'publish', channel, message)
      if type(reply) == 'number' then return 'given' end
    end

    -- If pub/sub was refused, put the waiter back. Otherwise it is dead or skipped, and stays out of the
    -- queue.
    if reply.err then
      redis.call('zadd', queue, first[2], first[1])
      return 'mute'
    end
    first = nil
  end
  return 'more'
end
