-- Undoes an adoption: the lease may be adopted again until it ends.
-- KEYS[1] lockKey
-- ARGV[1] adopter        of the adopter: holderId:token, or the holderId alone
-- ARGV[2] previousValue  the value to restore
-- Returns 'released', 'lost' (another holder) or 'expired' (no holder)
local lockKey = KEYS[1]
local adopter, previousValue = ARGV[1], ARGV[2]

local value = redis.call('get', lockKey)
if not value then return 'expired' end
if string.sub(value, 1, #adopter) ~= adopter then return 'lost' end
redis.call('set', lockKey, previousValue, 'keepttl')
return 'released'
