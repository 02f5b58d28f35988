-- Atomically transfers a lease to another holder, with a new token. Waiters keep their queue positions.
-- KEYS[1] lock
-- KEYS[2] fence
-- ARGV[1] from      the expected prefix of the value, e.g. holderId:token
-- ARGV[2] holderId  the adopter
-- ARGV[3] ttlMs     a later expiry is kept, since the caller may never get the reply
-- ARGV[4] stamp     the token that a quorum proposes; '' = this server generates it
-- ARGV[5] cooldownMs  the lease counts as expired if no more than this is left
-- Returns {'granted', token, leaseMs, nowUs}, {'yours', …} (a resent command), {'stale', fence, '', nowUs} or
-- {'gone', who, '', nowUs}; all strings
--! fence
--! now-text
local now, clockError = clockText()
if clockError then return clockError end
local value = redis.call('get', KEYS[1]) or ''
local holder, storedToken = string.match(value, '^([^:]+):(%d+)$')
local leftMs = redis.call('pttl', KEYS[1])
local extendedMs = string.format('%.0f', math.max(tonumber(ARGV[3]), leftMs))
if holder == ARGV[2] and (ARGV[4] == '' or ARGV[4] == storedToken) then
  redis.call('pexpire', KEYS[1], extendedMs)
  return { 'yours', storedToken, ARGV[3], now }
end
local isExpired = leftMs >= 0 and leftMs <= tonumber(ARGV[5])
if not holder or (holder ~= ARGV[2] and (isExpired or string.sub(value, 1, #ARGV[1]) ~= ARGV[1])) then
  -- Distinguishes holders from each other, without the secret part.
  return { 'gone', value == '' and 'nobody' or string.sub(redis.sha1hex(value), 1, 12), '', now }
end
local last, member = lastToken(KEYS[2])
last = math.max(last, tonumber(storedToken))
if ARGV[4] ~= '' and tonumber(ARGV[4]) <= last then return { 'stale', string.format('%.0f', last), '', now } end
local token = ARGV[4] ~= '' and ARGV[4] or nextToken(now, last)
keepToken(KEYS[2], token, member or 'queued', member)
if ARGV[4] ~= '' then redis.call('pexpire', KEYS[2], tostring(QUORUM_FENCE_TTL_MS)) end
redis.call('set', KEYS[1], ARGV[2] .. ':' .. token, 'px', extendedMs)
return { 'granted', token, ARGV[3], now }
