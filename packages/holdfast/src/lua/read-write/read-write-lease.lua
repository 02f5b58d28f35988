-- Finds a lease by its token or its upgrade's token, for `forceRelease`. Read-only.
-- KEYS[1] leasesKey
-- ARGV[1] wantedToken
-- Returns {holderId, the lease's own token}, or {} when there is none; all strings
local leasesKey = KEYS[1]
local wantedToken = ARGV[1]

for _, member in ipairs(redis.call('zrange', leasesKey, '-' .. wantedToken, '-' .. wantedToken, 'byscore')) do
  local holder = string.match(member, '^[=^](%S+)$')
  local score = holder and redis.call('zscore', leasesKey, '=' .. holder)
  if score then return { holder, string.sub(score, 2) } end
end
return {}
