-- Upgrades a lease to a writer if it is the only holder. Otherwise it waits at the head of the queue, which
-- blocks new readers.
-- KEYS[1] leases
-- KEYS[2] turns
-- ARGV[1] holderId   of the lease
-- ARGV[2] token      of the lease
-- ARGV[3] number     of this attempt; an ended or superseded attempt is refused
-- ARGV[4] member     the waiter's queue entry; '' = does not wait
-- ARGV[5] queueTtlMs
-- Returns {'granted' or 'yours', token, leaseMs}, {'gone'} (the queue should be served), {'more'} (call
-- again), {'busy', remainingMs} or {'queued', remainingMs, ticket, rank, isNew, nowUs}; all strings
local holder, waits = ARGV[1], ARGV[4] ~= ''
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local meta = redis.call('zmscore', KEYS[1], '#weight', '#token', '#last', '^' .. holder)
--! read-write-expiry
--! read-write-change
--! read-write-drop
--! read-write-settle
local lock = readWriteLock(KEYS[1], nowUs, meta)
local mode, endsUs, isRetry = upgradeable(lock, holder, ARGV[2], ARGV[3])
if not mode then
  if waits then redis.call('zrem', KEYS[2], ARGV[4]) end
  return { 'gone' }
end
local leaseMs = tostring(math.floor((endsUs - nowUs) / 1000))
local more = dropExpired(lock)
if mode == 'w' or isSoleHolder(lock) then
  if waits then redis.call('zrem', KEYS[2], ARGV[4]) end
  -- Always a write, so that a WAIT on this connection also covers an upgrade that a release has granted.
  extendExpiry(lock, 0)
  settle(lock, KEYS[2])
  if mode == 'w' and isRetry then return { 'yours', string.sub(meta[4], 2), leaseMs } end
  return { 'granted', upgrade(lock, holder, mode, endsUs, ARGV[3]), leaseMs }
end
if more then return { 'more' } end
local remainingMs = tostring(nextExpiryMs(lock, holder .. ' u'))
if not waits then return { 'busy', remainingMs } end

--! join
-- Lower than any ordinary ticket, which is a time in µs.
local ticket, isNew = join(KEYS[2], ARGV[4], string.format('%.0f', nowUs - 1e15), '', ARGV[5])
if lock.state == KEY_SHORT then saveState(lock, KEY_UPGRADING) end
return { 'queued', remainingMs, ticket, '0', isNew, string.format('%.0f', nowUs) }
