-- Tells waiters to poll, because a lock or permit that is only reserved (`minHoldMs`) becomes free sooner
-- than they expect, and its expiry sends no message. Among the first 20 waiters, this notifies one waiter
-- each of up to `processes`, by default three. One process is not enough, since it may die in the meantime. All
-- waiters keep their queue positions.
local function wakeWaiters(queue, processes)
  local notified, delivered = {}, 0
  for _, member in ipairs(redis.call('zrange', queue, '0', MAX_WOKEN - 1)) do
    -- An entry is 'holderId … kind channel' (docs/internals/protocol.md, "Formats").
    local holder, kind, channel = string.match(member, '^(%S+) .* ([psqr]) (%S+)$')
    if delivered < (processes or 3) and channel and not notified[channel] then
      notified[channel] = true
      local reply = redis.pcall((kind == 's' or kind == 'r') and 'spublish' or 'publish', channel, holder .. ' ask')
      if type(reply) == 'number' and reply > 0 then delivered = delivered + 1 end
    end
  end
end
