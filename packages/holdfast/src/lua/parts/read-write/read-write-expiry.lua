-- The expiry of a read-write lock's key. Versions up to 1.1.0 count on a key that lasts over a day. They read
-- the last token from #token, and set 26 hours only if that is from another hour. So the score of #token is
-- the key's state, and the last token is also in #last:
--   KEY_SHORT      The key outlives its leases by 15 minutes. An old script finds no token, so its grant sets
--                  26 hours, takes its token from the clock, and makes the key KEY_LEGACY.
--   KEY_UPGRADING  The same, but by 26 hours. An upgrade waits, which an old script would grant without
--                  setting the expiry.
--   KEY_LEGACY     Stored as minus the last token, and also 26 hours. An old process may hold a lease, or
--                  the clock has not passed the last token.
-- With a recent token on a key that has minutes left, an old script could grant a lease of a day, which would
-- vanish with the key. It would continue from a token of a future hour, so tokens would go back after a loss
-- of data.

-- Returns what a script knows about the key. Every function of the read-write parts takes this as `lock`, and
-- keeps it up to date. `scores` starts with those of #weight, #token and #last.
local function readWriteLock(key, nowUs, scores)
  local state = tonumber(scores[2]) or -1
  return {
    key = key,
    nowUs = nowUs,
    weight = tonumber(scores[1]) or 0,
    state = state < 0 and KEY_LEGACY or state,
    lastToken = -math.min(state, tonumber(scores[3]) or 0),
  }
end

-- Whether the clock has yet to pass the last token. While there are leases, it allows for the tokens of one
-- call, which may run ahead of the clock by fewer µs than the call takes.
local function isClockBehind(lock)
  return lock.lastToken - lock.nowUs >= (lock.weight == 0 and 0 or MAX_PER_CALL)
end

-- Returns by how long the key outlives its last lease.
local function marginMs(lock)
  return lock.state == KEY_SHORT and READ_WRITE_TTL_MS or TABLE_TTL_MS
end

-- Returns the scores of #token and #last.
local function tokenScores(lock, token)
  if lock.state == KEY_LEGACY then return '-' .. token, '-' .. token end
  return lock.state == KEY_SHORT and tostring(KEY_SHORT) or tostring(KEY_UPGRADING), '-' .. token
end

-- Sets the expiry from the lease that ends last, which is looked up unless `endsUs` is given.
local function setExpiry(lock, endsUs)
  endsUs = endsUs or tonumber(redis.call('zrange', lock.key, '-1', '-1', 'withscores')[2])
  local leftMs = math.ceil((math.max(endsUs, lock.lastToken, lock.nowUs) - lock.nowUs) / 1000)
  redis.call('pexpire', lock.key, string.format('%.0f', leftMs + marginMs(lock)))
end

-- Makes the key outlive a lease of this length. It is always a write, and never shortens the expiry.
local function extendExpiry(lock, leaseMs)
  redis.call('pexpire', lock.key, math.max(leaseMs + marginMs(lock), redis.call('pttl', lock.key)))
end

-- Stores the state, the last token and the expiry. The order matters: a server that is out of memory refuses
-- a ZADD, but not after another write of the same script.
local function saveState(lock, wanted)
  lock.state = isClockBehind(lock) and KEY_LEGACY or wanted
  setExpiry(lock)
  local tokenScore, lastScore = tokenScores(lock, string.format('%.0f', lock.lastToken))
  redis.call('zadd', lock.key, tokenScore, '#token', lastScore, '#last')
end
