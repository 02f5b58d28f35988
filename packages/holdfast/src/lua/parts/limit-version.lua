-- A versioned limit takes effect on first use, unless the stored version is the same or later. #version is
-- negated, since positive scores are already in use.
local function applyVersionedLimit(key, limit, version)
  local stored = redis.call('zmscore', key, '#limit', '#version')
  local isSemaphore = stored[1] or redis.call('exists', key) == 0
  if isSemaphore and (not stored[2] or tonumber(stored[2]) > -version) then
    redis.call('zadd', key, limit, '#limit', '-' .. version, '#version')
    redis.call('pexpire', key, LIMIT_TTL_MS)
  end
end
