-- Where the lease that ends next cools down, that is sooner than those who are in front of the queue now may know. Needs `askAnew`.
local function askCooling()
  local first = redis.call('zrange', KEYS[1], '1000000000000', '+inf', 'byscore', 'limit', '0', '1')[1]
  if first and string.find(first, ' 0%d+$') then askAnew(KEYS[2]) end
end
