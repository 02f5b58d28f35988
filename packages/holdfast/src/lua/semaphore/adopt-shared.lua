-- Atomically transfers a lease of a semaphore or read-write lock to another holder, with its permits and
-- slots, or its mode.
-- KEYS[1] leases
-- ARGV[1] from      holderId, or a prefix of it
-- ARGV[2] oldToken  '' = unknown
-- ARGV[3] claim     the number of permits, or the mode's letter
-- ARGV[4] to        holderId
-- ARGV[5] token     '' = a new one; otherwise the previous token, to undo an adoption
-- ARGV[6] ttlMs     a later expiry is kept if `oldToken` is given; '0' undoes an adoption, and keeps the
--                   expiry
-- ARGV[7] cooldownMs  optional; the lease counts as expired if no more than this is left
-- Returns {'granted', token, leaseMs, slots}, {'yours', …} (a resent command) or {'gone'}; all strings
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local from = ARGV[1]
local expiredUs, endsUs = nowUs + (ARGV[7] or 0) * 1000, nowUs + ARGV[6] * 1000

-- Finds the holderId with this prefix among the live leases with the same permits or mode. No 500 leases end
-- in the same µs.
local function findByPrefix(prefix)
  local first, found = string.format('(%.0f', expiredUs), nil
  repeat
    found = redis.call('zrange', KEYS[1], first, '+inf', 'byscore', 'limit', 0, 1000, 'withscores')
    for i = 1, #found, 2 do
      local holder, claim = string.match(found[i], '^(%S+) (%w+)$')
      if claim == ARGV[3] and holder ~= ARGV[4] and string.sub(holder, 1, #prefix) == prefix then return holder end
    end
    first = found[#found]
  until #found < 2000
  return prefix
end

if not string.find(from, '.', 1, true) then from = findByPrefix(from) end
local old, new = from .. ' ' .. ARGV[3], ARGV[4] .. ' ' .. ARGV[3]
local meta = redis.call('zmscore', KEYS[1], '#weight', '#token', '#last', old, '=' .. from, new, '=' .. ARGV[4])
local isReadWrite = meta[1]
--! read-write-expiry
-- For a semaphore, only `lastToken` is used.
local lock = readWriteLock(KEYS[1], nowUs, meta)

-- Returns a holder's slots, and transfers them to `adopter` if given.
local function slotsOf(holder, adopter)
  local slots = {}
  for i = 1, MAX_SLOTS_PER_LEASE do
    local score = redis.call('zscore', KEYS[1], '^' .. holder .. ' ' .. i)
    if not score then break end
    if adopter then
      redis.call('zrem', KEYS[1], '^' .. holder .. ' ' .. i)
      redis.call('zadd', KEYS[1], score, '^' .. adopter .. ' ' .. i)
    end
    slots[i] = score - TAKEN_SLOT_SCORE
  end
  return table.concat(slots, ',')
end

if meta[6] and tonumber(meta[6]) > nowUs then
  local keyTtlMs = isReadWrite and ARGV[6] + marginMs(lock) or TABLE_TTL_MS
  redis.call('pexpire', KEYS[1], math.max(keyTtlMs, redis.call('pttl', KEYS[1])))
  redis.call('zadd', KEYS[1], 'xx', 'gt', endsUs, new)
  return { 'yours', string.sub(meta[7], 2), ARGV[6], slotsOf(ARGV[4]) }
end
if not meta[4] or tonumber(meta[4]) <= expiredUs then return { 'gone' } end
if ARGV[2] ~= '' and tonumber(meta[5]) ~= -ARGV[2] then return { 'gone' } end
local token = ARGV[5]
-- Remove first: a server that is out of memory allows a removal, and then any later write of the same script.
redis.call('zrem', KEYS[1], old, '=' .. from, '^' .. from, '+' .. from)
if token == '' then
  lock.lastToken = math.max(nowUs, lock.lastToken + 1)
  token = string.format('%.0f', lock.lastToken)
  if not isReadWrite then redis.call('zadd', KEYS[1], '-' .. token, '#token') end
end
if ARGV[2] ~= '' or ARGV[6] == '0' then endsUs = math.max(endsUs, tonumber(meta[4])) end
redis.call('zadd', KEYS[1], endsUs, new, '-' .. token, '=' .. ARGV[4])
if isReadWrite then
  saveState(lock, lock.state)
else
  redis.call('pexpire', KEYS[1], math.max(TABLE_TTL_MS, redis.call('pttl', KEYS[1])))
end
return { 'granted', token, ARGV[6], slotsOf(from, ARGV[4]) }
