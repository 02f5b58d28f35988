-- Records that a process has just joined the queue or released, so that its waiters need no offer: see
-- offers.lua. It only does so for a long queue whose waiters will soon count as no longer just joined.
local function markActive(queue, offers, channel, nowUs)
  local ticket = redis.call('zrange', queue, tostring(LONG_QUEUE), tostring(LONG_QUEUE), 'withscores')[2]
  if not ticket or nowUs - ticket < JUST_JOINED_US - ACTIVE_US then return end
  if redis.call('zadd', offers, string.format('%.0f', -nowUs), 'active ' .. channel) == 1 then
    local stale = redis.call('zrange', offers, string.format('%.0f', ACTIVE_US - nowUs), '-1', 'byscore',
      'limit', '0', '1')[1]
    if stale then redis.call('zrem', offers, stale) end
  end
  if redis.call('zrange', offers, '-1', '-1', 'withscores')[2] + 0 < 0 then
    redis.call('pexpire', offers, tostring(ACTIVE_MS))
  end
end
