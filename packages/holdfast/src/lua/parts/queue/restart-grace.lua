-- After a restart that kept the queue, processes reconnect at different times, and the release of the first
-- would skip the waiters of all others. So for a moment, a waiter from before the restart counts as alive
-- without a subscription. It gets a lease until that moment ends, and finds it when it polls.

-- The server's uptime in seconds, or false if INFO is refused. It is cached for one call, since a script may
-- skip hundreds of dead waiters, and INFO is slow.
local uptime

-- Returns the length of that lease in ms, or nothing. INFO has the uptime only in whole seconds.
local function restartGraceMs(waitedUs, nowUs)
  if uptime == nil then
    local ok, info = pcall(redis.call, 'info', 'server')
    uptime = ok and type(info) == 'string' and string.match(info, 'uptime_in_seconds:(%d+)') or false
  end
  local upUs = uptime and uptime * 1000000 + nowUs % 1000000
  if upUs and waitedUs > upUs and upUs < RESTART_GRACE_US then return math.ceil((RESTART_GRACE_US - upUs) / 1000) end
end
