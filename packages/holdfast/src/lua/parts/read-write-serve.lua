-- Needs what `read-write-state`, `read-write-change` and `read-write-drop` give. At most 500 leases a call.

-- Gives a waiter what it wants: 'r', 'u', 'w', or `holder:token/number` for an upgrade. Returns how that is said, and how it is taken back.
local function grant(waiter, leaseMs, wants)
  local holder, its, number = string.match(wants, '^(%S+):(%d+)/(%d+)$')
  if not holder then
    local token = take(waiter, wants, leaseMs)
    return token, leaseMs, function() leave(waiter, wants) end
  end
  local mode, endsUs = upgradeable(holder, its, number)
  local token = upgrade(holder, mode, endsUs, number)
  return token, math.floor((endsUs - nowUs) / 1000), function() change(holder, 'w', mode, endsUs) end
end

-- true, false (not now), or nothing: never, its lease is gone.
local function possible(wants)
  if weights[wants] then return fits(wants) end
  local mode = upgradeable(string.match(wants, '^(%S+):(%d+)/(%d+)$'))
  if mode then return mode == 'w' or alone() end
end

-- Grants to the first waiters, in strict order, as long as they fit; an upgrade goes before all others: its ticket is 1e15 less. Who listens is
-- asked before the message is sent, the lease is written before it, and who joined a moment ago need not listen yet: see hand-off.lua.
-- What waiters on the caller's own channel, `near.channel`, should receive is put into `near`. Returns how many were served, and:
-- 'empty'; 'full' (the first waiter does not fit); 'self' (the caller is first, and fits); 'mute' (no permission to use PUBSUB or publish);
-- 'more' (bound reached, call again).
local function serve(self, near)
  local given = 0
  for _ = 1, 500 do
    local first = redis.call('zrange', KEYS[2], 0, 0, 'withscores')
    if not first[1] then return 'empty', given end
    local waiter, leaseMs, wants, kind, channel = string.match(first[1], '^(%S+) (%d+) (%S+) ([ps]) (.*)$')
    local now = possible(wants)
    local isNear = near and channel == near.channel
    local listeners = waiter ~= self and not isNear and redis.pcall('pubsub', kind == 's' and 'shardnumsub' or 'numsub', channel)
    if listeners and listeners.err then return 'mute', given end
    local early = listeners and listeners[2] == 0 and leaseMs % 2 == 1 and (nowUs - first[2]) % 1e15 < 500000
    local listens = not listeners or listeners[2] > 0 or early
    if early then leaseMs = math.min(leaseMs, 500) end
    -- An upgrade leaves the end of its lease as it is, so it needs no offer.
    local terms = listeners and listeners[2] > 0 and weights[wants] and termsFor(KEYS[3], channel, first[2], leaseMs, nowUs)
    if terms == 'skip' then now = nil end
    if listens and now == false then return 'full', given end
    redis.call('zrem', KEYS[2], first[1])
    if waiter == self then return 'self', given end
    local text, takeBack = waiter .. ' ask', nil
    if listens and now then
      if terms == 'offer' then leaseMs = offer(KEYS[3], channel, leaseMs, nowUs) end
      local token, ms
      token, ms, takeBack = grant(waiter, leaseMs, wants)
      text = table.concat({ waiter, token, string.format('%.0f', nowUs), terms == 'offer' and '0' or ms }, ' ')
    end
    if isNear then near[#near + 1] = text end
    local sent = isNear or early or not listens or redis.pcall(kind == 's' and 'spublish' or 'publish', channel, text)
    if type(sent) == 'table' then
      if takeBack then takeBack() end
      redis.call('zadd', KEYS[2], first[2], first[1])
      return 'mute', given
    end
    if takeBack then given = given + 1 end
  end
  return 'more', given
end
