--! wake-waiters

-- If a semaphore's next lease to expire is in its cooldown, it may expire sooner than the head of the queue
-- expects.
local function wakeOnCooldown(key, queue)
  local first = redis.call('zrange', key, tostring(MIN_LEASE_SCORE), '+inf', 'byscore', 'limit', '0', '1')[1]
  if first and string.find(first, ' 0%d+$') then wakeWaiters(queue) end
end
