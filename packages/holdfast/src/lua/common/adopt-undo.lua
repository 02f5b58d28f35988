-- Undoes an adoption: the lease may be adopted again until it ends.
-- KEYS[1] lock
-- ARGV[1] value     of the adopter: holderId:token, or the holderId alone
-- ARGV[2] before    the value to restore
-- Returns 'released', 'lost' (another holder) or 'expired' (no holder)
local value = redis.call('get', KEYS[1])
if not value then return 'expired' end
if string.sub(value, 1, #ARGV[1]) ~= ARGV[1] then return 'lost' end
redis.call('set', KEYS[1], ARGV[2], 'keepttl')
return 'released'
