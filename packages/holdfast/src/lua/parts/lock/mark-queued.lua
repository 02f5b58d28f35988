-- Renames the fence's member from 'alone' to 'queued', and keeps its token. There is a waiter now, so a plain
-- ZADD may no longer raise the fence: see fence.lua.
local function markQueued(fence)
  local alone = redis.call('zscore', fence, 'alone')
  if not alone then return end
  redis.call('zadd', fence, alone, 'queued')
  redis.call('zrem', fence, 'alone')
end
