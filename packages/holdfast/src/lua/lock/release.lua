-- Releases the lock if this holder still has it, and hands it to the next live waiter if there is one. With a
-- member, it also takes that waiter out of the queue; a waiter that gives up sends this, whether or not a
-- grant is on its way to it.
-- KEYS[1] lock
-- KEYS[2] fence
-- KEYS[3] queue
-- KEYS[4] offers
-- ARGV[1] value    holderId:token, or the holderId alone when a waiter that gives up never received its token
-- ARGV[2] own      optional; the caller's channel, if it waits for the reply there; '' = none
-- ARGV[3] member   optional; '' = none
-- ARGV[4] stamp    optional; the token for a quorum waiter
-- ARGV[5] takenMs  optional; the lock stays reserved for this long, without a holder
-- ARGV[6] next     optional; the queue entry of a waiter in the caller's process, which is served ahead of
--                  the queue
-- ARGV[7] report   optional; from a caller that has given up: see parts/gave-up.lua
-- Returns 'released', 'given', 'mute', 'more' (still held: call again), 'lost' (somebody else holds it) or
-- 'expired' (nobody holds it). If it was handed to a waiter on the caller's own channel, returns the message
-- that would have been published
if ARGV[3] and ARGV[3] ~= '' then
  --! mark-alive
  redis.call('zrem', KEYS[3], ARGV[3])
  markAlive(KEYS[4], ARGV[3])
end
if ARGV[7] then
  --! gave-up
  gaveUp(KEYS[3], KEYS[4], ARGV[1], ARGV[7])
end
local value = redis.call('get', KEYS[1])
-- A holderId without a token matches its lease. Any other value, also that of another library, has to match
-- as a whole.
if value ~= ARGV[1] and (not value or string.match(value, '^(hf1%-[^:]*):') ~= ARGV[1]) then
  return value and 'lost' or 'expired'
end
if ARGV[5] and ARGV[5] ~= '' then
  --! placeholder-id
  --! wake-waiters
  local holder, token = string.match(value, '^([^:]+):(%d+)$')
  -- The order matters: a server that is out of memory refuses a SET, but not after another write of the same
  -- script. The SET cannot use KEEPTTL, since a PEXPIRE of 1 ms may delete the key.
  redis.call('pexpire', KEYS[1], ARGV[5])
  redis.call('set', KEYS[1], placeholderId(holder, token) .. ':' .. token, 'px', ARGV[5])
  wakeWaiters(KEYS[3])
  return 'released'
end
local ticket = ARGV[6] and redis.call('zscore', KEYS[3], ARGV[6])
if ticket then redis.call('zrem', KEYS[3], ARGV[6]) end
local first = ticket and { ARGV[6], ticket } or redis.call('zpopmin', KEYS[3])
if not first[1] then
  redis.call('del', KEYS[1])
  return 'released'
end

-- From here on somebody waits. The functions are defined only now, because a definition takes time even if it
-- is not called.
--! hand-off
local time = redis.call('time')
local now = time[1] .. string.sub('00000' .. time[2], -6)
local served, message = handOff(KEYS[1], KEYS[2], KEYS[3], KEYS[4], now, nil, ARGV[4] ~= '' and ARGV[4], ARGV[2], first)
-- After a pop, the script may write even if the server is out of memory. The DEL comes last, so that the lock
-- stays held if the reply is 'more'.
if served == 'empty' or served == 'mute' then redis.call('del', KEYS[1]) end
return message or (served == 'empty' and 'released' or served)
