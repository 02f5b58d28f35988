-- Sets the limit, and serves the queue. The limit is kept for 30 days, regardless of use.
-- KEYS[1] permits
-- KEYS[2] waiters
-- KEYS[3] offers
-- ARGV[1] limit
-- ARGV[2] version  optional; stored unless a later one is
-- Returns the status of parts/serve.lua ('more' = call again), or '' if the queue is empty
--! now-text
local now, clockError = clockText()
if clockError then return clockError end
local meta = redis.call('zmscore', KEYS[1], '#limit', '#held', '#token')
if not meta[1] and redis.call('exists', KEYS[1]) == 1 then
  return redis.error_reply('WRONGTYPE a sorted set that is not a semaphore')
end
if ARGV[2] then
  --! limit-version
  applyVersionedLimit(KEYS[1], ARGV[1], ARGV[2])
end
local limit, held = tonumber(ARGV[1]), tonumber(meta[2]) or 0
redis.call('zadd', KEYS[1], limit, '#limit', held, '#held')
redis.call('pexpire', KEYS[1], LIMIT_TTL_MS)
if redis.call('exists', KEYS[2]) == 0 then return '' end
--! semaphore-serve
local semaphore = {
  key = KEYS[1], now = now, nowUs = now + 0,
  limit = limit, held = held, lastToken = -(meta[3] or 0),
}
local more = dropExpired(semaphore)
local served = servePermits(semaphore, KEYS[2], KEYS[3])
return (more and served == 'full') and 'more' or served
