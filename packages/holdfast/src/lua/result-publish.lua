-- Stores the result of a single flight if its runner still holds the lock, and tells every waiter to poll.
-- KEYS[1] lock
-- KEYS[2] queue
-- KEYS[3] result   'token keepMs ttlMs payload'
-- ARGV[1] value    holderId:token
-- ARGV[2] keepMs   how long later callers get the result, too
-- ARGV[3] ttlMs    how long it is stored
-- ARGV[4] payload
-- Returns 1, or 0 if the lease is gone
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('set', KEYS[3], table.concat({ string.match(ARGV[1], '%d+$'), ARGV[2], ARGV[3], ARGV[4] }, ' '), 'px', ARGV[3])
-- There is one waiter per process. Any beyond this bound find the result at their next poll.
for _, member in ipairs(redis.call('zrange', KEYS[2], '0', '4999')) do
  local holder, kind, channel = string.match(member, '^(%S+) .* ([ps]) (%S+)$')
  if channel then redis.pcall(kind == 's' and 'spublish' or 'publish', channel, holder .. ' ask') end
end
return 1
