-- Any command for a waiter shows that its process is alive: see offers.lua. Reads first, since a write would bypass the server's memory limit.
local function markAlive(offers, member)
  if redis.call('exists', offers) == 1 then redis.call('zrem', offers, string.match(member, ' (%S+)$')) end
end
