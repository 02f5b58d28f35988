-- Lets the guard key of a finished lease expire soon, unless another lease has written it since.
-- KEYS[1] guard
-- ARGV[1] lastCall  'value number'
-- Returns 1 if it has shortened the expiry, otherwise 0
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('pexpire', KEYS[1], tostring(FINISHED_GUARD_TTL_MS))
