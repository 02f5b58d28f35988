-- A node has to remember a slot's token for two days, as it does a lock's, although an idle semaphore's key goes
-- after 20 minutes. So the semaphore uses the shared fence too (quorum-lock/shared-fence.lua): each new greatest
-- token goes there, and a key that is created anew begins with its group's token as the `base` of all fences.
-- `node.shared` is the key of the shared fence, or nil. See slots.lua for the rest of `node`.

-- One of the 4,096 groups, cached in `node.group`. It need not be that of a lock with the same name.
local function groupOf(node)
  node.group = node.group or string.format('%d', tonumber(string.sub(redis.sha1hex(node.key), 1, 3), 16))
  return node.group
end

-- Call this when the key gets its first limit.
local function restoreBase(node)
  --! quorum-lock/shared-fence
  local token = sharedToken(node.shared, groupOf(node))
  if token > 0 then redis.call('hset', node.key, 'base', string.format('%.0f', token)) end
end

-- Call this after storing a new `top`. Without the shared fence, the key itself stays for two days.
local function shareTop(node, token)
  -- This avoids redis.pcall, which lacks the fallback for Redis 6.0 (redis-6.lua).
  if node.shared and pcall(redis.call, 'zadd', node.shared, 'gt', token, groupOf(node)) then
    redis.call('pexpire', node.shared, tostring(QUORUM_FENCE_TTL_MS))
  else
    --! extend-expiry
    extendExpiry(node.key, QUORUM_FENCE_TTL_MS)
  end
end
