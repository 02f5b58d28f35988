-- Undoes lock/adopt.lua: gives the lease back to its previous holder, so that it may be adopted again until
-- it ends.
-- KEYS[1] lockKey        has 'holderId:token' while it is held (docs/internals/protocol.md, "Formats")
-- ARGV[1] adopter        its 'holderId:token', or the holderId alone if it never received the token
-- ARGV[2] previousValue  the lock's value before the adoption
-- Returns 'released', 'lost' (another holder) or 'expired' (no holder)
-- Bundle: lock. Sent: as text until cached.
local lockKey = KEYS[1]
local adopter, previousValue = ARGV[1], ARGV[2]

local value = redis.call('get', lockKey)
if not value then return 'expired' end
if string.sub(value, 1, #adopter) ~= adopter then return 'lost' end
redis.call('set', lockKey, previousValue, 'keepttl')
return 'released'
