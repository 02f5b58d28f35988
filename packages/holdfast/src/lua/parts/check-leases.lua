-- `leases` has 'value cooldownMs takenMs ' for each lock, and the locks are every `step`th of `keys`, from
-- the first. A lease counts as expired if no more than its cooldown is left. Returns the number of locks and,
-- if one is no longer held, the reply {'lost' or 'expired', its number}.
local function checkLeases(keys, leases, step)
  local count, gone = 0, nil
  for value, cooldownMs in string.gmatch(leases, '(%S+) (%d+) %d+ ') do
    local lock = keys[count * step + 1]
    local stored = redis.call('get', lock)
    count = count + 1
    if stored ~= value then gone = gone or { stored and 'lost' or 'expired', count }
    elseif redis.call('pttl', lock) <= tonumber(cooldownMs) then gone = gone or { 'expired', count } end
  end
  return count, gone
end
