--! queue/wake-waiters

-- Tells a semaphore's first waiters to poll if the next lease to expire is a cooldown, which has a 0 before
-- its permits (leave.lua). It may expire sooner than they expect.
local function wakeOnCooldown(key, queue)
  local first = redis.call('zrange', key, tostring(MIN_LEASE_SCORE), '+inf', 'byscore', 'limit', '0', '1')[1]
  if first and string.find(first, ' 0%d+$') then wakeWaiters(queue) end
end
