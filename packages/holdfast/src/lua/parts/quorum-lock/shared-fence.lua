-- The shared fence of a quorum's node remembers tokens for two days, so that a lock's own fence (fence.lua)
-- can expire after 20 minutes. It is a sorted set with a member for each of 4,096 groups of names, such as
-- '1018', whose score is the highest token of that group.
--
-- The invariant: for two days after a node has accepted a token, the lock's own fence is at least that token,
-- or the own fence is gone and the score of its group is. So a script that has raised an own fence calls
-- `shareToken`, and one that finds none starts from `sharedToken`.
--
-- `shared` is the key, or nil if the script may not touch it. Then, and if the key has a foreign value, the
-- own fence stays for two days. `group` is the member, which the client computes.
--! lock/fence

-- Returns the highest token that a lock of the group may have had, or 0.
local function sharedToken(shared, group)
  local token = shared and tonumber(redis.pcall('zscore', shared, group))
  if token and token < MAX_TOKEN then return token end
  return 0
end

-- Gives a lock without an own fence one, for scripts that read no other.
local function restoreFence(shared, group, fence)
  if redis.call('exists', fence) == 1 then return end
  local token = sharedToken(shared, group)
  if token > 0 then keepToken(fence, string.format('%.0f', token), 'queued') end
end

-- Keeps a token that is in the own fence for two days. Returns true if the shared fence does that.
local function shareToken(shared, group, fence, token)
  -- Not redis.pcall, which lacks the fallback of redis-6.lua.
  local isShared = shared and pcall(redis.call, 'zadd', shared, 'gt', token, group)
  redis.call('pexpire', isShared and shared or fence, tostring(QUORUM_FENCE_TTL_MS))
  return isShared
end

-- The same for whatever token the own fence has, and whatever expiry.
local function shareFence(shared, group, fence)
  local token = redis.call('zrange', fence, '0', '0', 'withscores')[2]
  if token and shareToken(shared, group, fence, token) then
    redis.call('pexpire', fence, tostring(FENCE_TTL_MS))
  end
end

-- The same for take.lua, which follows a vote within minutes, and so sets no expiry.
local function shareTakenToken(shared, group, fence, token)
  if not pcall(redis.call, 'zadd', shared, 'xx', 'gt', token, group) then shareToken(nil, group, fence, token) end
end
