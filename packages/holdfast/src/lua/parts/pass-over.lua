-- A grant has come back unused, because its waiter gave up while it was on its way. Under overload, the next
-- waiters are about to give up too, and the lock would pass from one to the next without ever being used. So
-- a waiter that joined later moves to the front.
-- `tickets` is 'ticket from': that of the waiter that gave up, and the least one that counts as later. If the
-- first waiter's ticket is lower than the former, it was passed over already, and now has its turn.
local function passOver(queue, tickets)
  local ticket, from = string.match(tickets, '^(%d+) (%d+)$')
  local first = redis.call('zrange', queue, '0', '0', 'withscores')
  if not first[1] or first[2] + 0 < ticket + 0 then return end
  local later = redis.call('zrange', queue, from, '+inf', 'byscore',
    'limit', '0', '1')[1] or redis.call('zrange', queue, '-1', '-1')[1]
  if later ~= first[1] then redis.call('zadd', queue, string.format('%.0f', first[2] - 1), later) end
end
