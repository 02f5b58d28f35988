--! read-write/read-write-state

-- Drops up to 500 expired leases of a read-write lock, which are the members 'holderId mode' of
-- read-write-state.lua. Returns whether there may be more.
local function dropExpired(lock)
  local expired = redis.call('zrange', lock.key, tostring(MIN_LEASE_SCORE), lock.nowUs, 'byscore',
    'limit', 0, MAX_PER_CALL)
  for _, member in ipairs(expired) do leave(lock, string.match(member, '^(%S+) (%a)$')) end
  return #expired == MAX_PER_CALL
end

-- Returns the ms until the next lease other than the member `except` expires, or -1 if there is none.
local function nextExpiryMs(lock, except)
  local ends = redis.call('zrange', lock.key, tostring(MIN_LEASE_SCORE), '+inf', 'byscore', 'limit', 0, 2, 'withscores')
  local i = ends[1] == except and 4 or 2
  return ends[i] and math.ceil((ends[i] - lock.nowUs) / 1000) or -1
end
