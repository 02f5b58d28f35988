-- There is a waiter now, so a plain ZADD may no longer raise the fence.
local alone = redis.call('zscore', KEYS[2], 'alone')
if alone then
  redis.call('zadd', KEYS[2], alone, 'queued')
  redis.call('zrem', KEYS[2], 'alone')
end
