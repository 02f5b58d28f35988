-- Gives a lease to another holder in one step, with a new token. The waiters keep their places.
-- KEYS[1] lock
-- KEYS[2] fence
-- ARGV[1] from      the prefix of the value that has to be there, e.g. holderId:token
-- ARGV[2] holderId  who gets it
-- ARGV[3] ttlMs     a later expiry stays if `from` has a token
-- ARGV[4] stamp     what a quorum proposes as the token; '' = this server makes it
-- ARGV[5] cooldownMs  the lease counts as expired if no more than this is left
-- Returns {'granted', token, leaseMs, nowUs}, {'yours', …} (a resent command), {'stale', fence, '', nowUs} or {'gone', who, '', nowUs}; all strings
--! fence
local time = redis.call('time')
local now = time[1] .. string.sub('00000' .. time[2], -6)
local value = redis.call('get', KEYS[1]) or ''
local has, its = string.match(value, '^([^:]+):(%d+)$')
local leftMs = redis.call('pttl', KEYS[1])
local extendedMs = string.format('%.0f', math.max(ARGV[3], leftMs))
if has == ARGV[2] and (ARGV[4] == '' or ARGV[4] == its) then
  redis.call('pexpire', KEYS[1], extendedMs)
  return { 'yours', its, ARGV[3], now }
end
local isExpired = leftMs >= 0 and leftMs <= tonumber(ARGV[5])
if not has or (has ~= ARGV[2] and (isExpired or string.sub(value, 1, #ARGV[1]) ~= ARGV[1])) then
  -- Distinguishes holders from each other, without the secret part.
  return { 'gone', value == '' and 'nobody' or string.sub(redis.sha1hex(value), 1, 12), '', now }
end
local last, member = lastToken()
last = math.max(last, tonumber(its))
if ARGV[4] ~= '' and tonumber(ARGV[4]) <= last then return { 'stale', string.format('%.0f', last), '', now } end
local token = ARGV[4] ~= '' and ARGV[4] or nextToken(now, last)
keepToken(token, member or 'queued', member)
if ARGV[4] ~= '' then redis.call('pexpire', KEYS[2], '172800000') end
redis.call('set', KEYS[1], ARGV[2] .. ':' .. token, 'px', string.find(ARGV[1], ':', 1, true) and extendedMs or ARGV[3])
return { 'granted', token, ARGV[3], now }
