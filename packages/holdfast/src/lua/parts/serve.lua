-- Needs `now`, `limit`, `held`, `leave`, `take` and `askCooling`.
-- Both functions handle at most 500 leases, and about 2,000 slots, in one call.

-- Drops leases that have ended. Returns whether there may be more.
local function dropEnded()
  local work = 0
  local ended = redis.call('zrange', KEYS[1], '1000000000000', now, 'byscore', 'limit', '0', '500')
  local slotted = #ended > 0 and redis.call('zscore', KEYS[1], '#slots')
  for _, member in ipairs(ended) do
    local holder, permits = string.match(member, '^(%S+) (%d+)$')
    leave(holder, permits, slotted)
    if slotted then work = work + permits end
    if work >= 2000 then return true end
  end
  return #ended == 500
end

-- Grants to the first waiters, in strict order, as long as their permits are free. Who listens is asked before the message is sent, the lease is
-- written before it, and who joined a moment ago need not listen yet: see hand-off.lua. What waiters on the caller's own channel,
-- `near.channel`, should receive is put into `near`. Returns how many were served, and:
-- 'empty'; 'full' (the first waiter's permits are not free); 'self' (the caller is first, and they are); 'mute' (no permission to use PUBSUB or
-- publish); 'more' (bound reached, call again).
local function serve(self, near)
  local given, work = 0, 0
  for _ = 1, 500 do
    local first = redis.call('zrange', KEYS[2], '0', '0', 'withscores')
    if not first[1] then return 'empty', given end
    local holder, leaseMs, permits, slotted, kind, channel =
      string.match(first[1], '^(%S+) (%d+) (%d+) ([01]) ([ps]) (.*)$')
    permits = tonumber(permits)
    local fits = held + permits <= limit
    local isNear = near and channel == near.channel
    local listeners = holder ~= self and not isNear and redis.pcall('pubsub', kind == 's' and 'shardnumsub' or 'numsub', channel)
    if listeners and listeners.err then return 'mute', given end
    local early = listeners and listeners[2] == 0 and leaseMs % 2 == 1 and now - first[2] < 500000
    local listens = not listeners or listeners[2] > 0 or early
    if early then leaseMs = math.min(leaseMs, 500) end
    local terms = listeners and listeners[2] > 0 and termsFor(KEYS[3], channel, first[2], leaseMs, now)
    if terms == 'skip' then
      fits = false
    elseif listens and permits <= limit and not fits then
      if given > 0 then askCooling() end
      return 'full', given
    end
    redis.call('zrem', KEYS[2], first[1])
    if holder == self then return 'self', given end
    local text = holder .. ' ask'
    if listens and fits then
      if terms == 'offer' then leaseMs = offer(KEYS[3], channel, leaseMs, now) end
      local token, taken = take(holder, permits, leaseMs, slotted)
      text = table.concat({ holder, token, now, terms == 'offer' and '0' or leaseMs, taken ~= '' and taken or nil }, ' ')
    end
    if isNear then near[#near + 1] = text end
    local sent = isNear or early or not listens or redis.pcall(kind == 's' and 'spublish' or 'publish', channel, text)
    if type(sent) == 'table' then
      if fits then leave(holder, permits, slotted == '1') end
      redis.call('zadd', KEYS[2], first[2], first[1])
      return 'mute', given
    end
    if listens and fits then
      given = given + 1
      work = work + (slotted == '1' and permits or 0)
      if work >= 2000 then return 'more', given end
    end
  end
  return 'more', given
end
