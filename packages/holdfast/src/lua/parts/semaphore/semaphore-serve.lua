--! semaphore/leave
--! semaphore/take-permits
--! semaphore/wake-on-cooldown
--! queue/serve

-- Drops up to 500 expired leases, or about 2,000 slots. A lease is the member 'holderId permits' of
-- leave.lua. Returns whether there may be more.
local function dropExpired(semaphore)
  local key, work = semaphore.key, 0
  local expired = redis.call('zrange', key, tostring(MIN_LEASE_SCORE), semaphore.now, 'byscore',
    'limit', '0', tostring(MAX_PER_CALL))
  local slotted = #expired > 0 and redis.call('zscore', key, '#slots')
  for _, member in ipairs(expired) do
    local holder, permits = string.match(member, '^(%S+) (%d+)$')
    semaphore.held = leave(key, holder, permits, slotted)
    if slotted then work = work + permits end
    if work >= MAX_SLOTS_PER_CALL then return true end
  end
  return #expired == MAX_PER_CALL
end

-- Serves a semaphore's queue, whose requests are 'permits slotted', such as '2 0' for two permits without
-- slots. See take-permits.lua for `semaphore`, and serve.lua for the callbacks, the other parameters and the
-- results.
local function servePermits(semaphore, queue, offers, self, own)
  local function assess(wants, ageUs)
    local permits = string.match(wants, '^(%d+) [01]$') + 0
    if semaphore.held + permits <= semaphore.limit then return true, ageUs, true end
    if permits <= semaphore.limit then return false, ageUs, true end
    return nil, ageUs, true
  end
  local function grant(holder, wants, leaseMs)
    local permits, slotted = string.match(wants, '^(%d+) ([01])$')
    local function undo()
      semaphore.held = leave(semaphore.key, holder, permits, slotted == '1')
    end
    local token, slots = take(semaphore, holder, tonumber(permits), leaseMs, slotted)
    return token, leaseMs, undo, slots
  end
  local function hasRoom() return semaphore.held < semaphore.limit end
  local status, given = serve(assess, grant, hasRoom, queue, offers, semaphore.nowUs, self, own)
  if status == 'full' and given > 0 then wakeOnCooldown(semaphore.key, queue) end
  return status, given
end
