-- A lock's fence remembers its last fencing token. The next one is max(last + 1, microseconds since the
-- epoch).
--
-- The key is a sorted set with one member, whose score is that token: for example 'alone' with
-- 1767225600000000. If the member is 'alone', nobody waits, and a plain ZADD may raise it, as
-- quorum-lock/take.lua and version 1.0 do. If it is 'queued', somebody may wait. The key expires 20 minutes
-- after the last grant by a script, so it does no harm if the clock is set back by less than that.

-- Returns the last token and the member, or 0 and nil if there is no fence.
local function lastToken(fence)
  local entry = redis.call('zrange', fence, '0', '0', 'withscores')
  return tonumber(entry[2]) or 0, entry[1]
end

-- Stores a token under `member`, which replaces `before`, the member that `lastToken` returned. GT is
-- redundant, since tokens increase. But a server that is too old for a hand-off does not support GT, so it
-- rejects the first acquire instead of a later, contended release.
local function keepToken(fence, token, member, before)
  redis.call('zadd', fence, 'gt', token, member)
  if before and before ~= member then redis.call('zrem', fence, before) end
  redis.call('pexpire', fence, tostring(FENCE_TTL_MS))
end

-- Returns a token above the last one. `now` is the time in µs, as text.
local function nextToken(now, last)
  return tonumber(now) > last and now or string.format('%.0f', last + 1)
end
