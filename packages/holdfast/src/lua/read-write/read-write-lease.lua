-- Finds a lease by its token or its upgrade's token, for `forceRelease`. Read-only.
-- KEYS[1] leases
-- ARGV[1] token
-- Returns {holderId, the lease's own token}, or {} when there is none; all strings
for _, member in ipairs(redis.call('zrange', KEYS[1], '-' .. ARGV[1], '-' .. ARGV[1], 'byscore')) do
  local holder = string.match(member, '^[=^](%S+)$')
  local score = holder and redis.call('zscore', KEYS[1], '=' .. holder)
  if score then return { holder, string.sub(score, 2) } end
end
return {}
