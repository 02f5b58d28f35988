-- A lock or permit that is only kept taken (`minHoldMs`) is free sooner than its waiters know. Tells the first waiter of up to three processes to poll
-- again, since one of them may die in the meantime. All keep their places.
local function askAnew(queue)
  local told, heard = {}, 0
  for _, member in ipairs(redis.call('zrange', queue, '0', '19')) do
    local holder, kind, channel = string.match(member, '^(%S+) .* ([psqr]) (%S+)$')
    if heard < 3 and channel and not told[channel] then
      told[channel] = true
      local answer = redis.pcall((kind == 's' or kind == 'r') and 'spublish' or 'publish', channel, holder .. ' ask')
      if type(answer) == 'number' and answer > 0 then heard = heard + 1 end
    end
  end
end
