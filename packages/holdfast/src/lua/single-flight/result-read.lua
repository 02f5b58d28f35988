-- Reads the state of a single flight. The payload is only sent if the caller may be able to use it.
-- KEYS[1] lock
-- KEYS[2] result       see parts/store-result.lua
-- KEYS[3] forgotten    see result-forget.lua
-- KEYS[4] failure      see result-fail.lua
-- ARGV[1] after        the lastRun of the caller's first read; '' in that read, which needs a kept result
-- Returns {nowMs, lastRun, holderToken, remainingMs, forgottenAtMs, failure}, followed by validUntilMs and
-- the payload if there is a result. lastRun is the token of the latest run that has ended or was forgotten,
-- and forgottenAtMs is about the current holder's run. '' means none. A final failure that was forgotten has
-- the time of the forget.
local expiresMs = redis.call('pttl', KEYS[2])
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local nowMs = nowUs / 1000
local stored = redis.call('get', KEYS[2]) or ''
local token, keepMs, ttlMs, start = string.match(stored, '^!?(%d+) (%d+) (%d+) ()')
local forgotten, forgottenAtMs = string.match(redis.call('get', KEYS[3]) or '', '^(%d+) (%S+)$')
local isForgotten = forgotten and tonumber(forgotten) >= tonumber(token or '0')
local holder = string.match(redis.call('get', KEYS[1]) or '', '^hf1%-[^:]*:(%d+)$') or ''
local failure = redis.call('get', KEYS[4]) or ''
local head, failed, failedAtMs, rest = string.match(failure, '^(%d+ (%d+) )(%S+)(.*)$')
if failed and forgotten and tonumber(forgotten) >= tonumber(failed) then
  if tonumber(forgottenAtMs) < tonumber(failedAtMs) then failure = head .. forgottenAtMs .. rest end
end
local reply = {
  string.format('%.3f', nowMs),
  isForgotten and forgotten or token or '0',
  holder,
  redis.call('pttl', KEYS[1]),
  holder == forgotten and forgottenAtMs or '',
  failure,
}
if not token then return reply end
local validUntilMs = nowMs + tonumber(keepMs) - math.max(0, tonumber(ttlMs) - expiresMs)
-- A runner of version 1.1 publishes without regard to the mark.
if isForgotten then validUntilMs = math.min(validUntilMs, tonumber(forgottenAtMs)) end
local isKept = not isForgotten and validUntilMs > nowMs
if (ARGV[1] == '' and isKept) or (ARGV[1] ~= '' and tonumber(token) > tonumber(ARGV[1])) then
  reply[7], reply[8] = string.format('%.3f', validUntilMs), string.sub(stored, start)
end
return reply
