-- A key may expire between the reads of a transaction and its writes. An INCR would then create it anew,
-- without an expiry. So the writes are applied as if they had come at the time of the reads: the key gets its
-- old value back for the duration of this script, and is deleted afterwards unless a write has given it
-- another expiry, or none. Without a copy of that value, `mayDrop` says that the writes only change the value
-- in place, so that it is enough to delete the key afterwards.

local function restore(key, copy)
  local value = string.gsub(string.sub(copy, 2), '[\194\195].', function(pair)
    return string.char(string.byte(pair) % 4 * 64 + string.byte(pair, 2) % 64)
  end)
  if string.sub(copy, 1, 1) == 's' then
    redis.pcall('set', key, value, 'px', tostring(RESTORED_TTL_MS))
  else
    redis.pcall('restore', key, tostring(RESTORED_TTL_MS), value)
  end
  return redis.call('exists', key) == 1
end

-- Call this before the writes, whose keys begin at `keys[firstKey]`. Returns the function to call after them,
-- and a key that has expired and whose writes cannot be applied without its value, if there is one.
local function reviveExpired(expiring, keys, firstKey)
  local dropped, isAnyRestored, soonMs = {}, false, nil
  local function expireAgain()
    for _, key in ipairs(dropped) do redis.call('del', key) end
    -- A write may have renamed or copied a restored key, together with its expiry.
    for i = firstKey, isAnyRestored and #keys or 0 do
      local leftMs = redis.call('pttl', keys[i])
      if leftMs >= 0 and leftMs <= RESTORED_TTL_MS then redis.call('del', keys[i]) end
    end
  end
  for _, one in ipairs(expiring) do
    -- A key that is gone a second or two before its time has not expired: somebody has deleted it.
    soonMs = soonMs or (redis.call('time')[1] + 2) * 1000
    if one.atMs < soonMs and redis.call('exists', one.key) == 0 then
      if one.copy ~= '' and restore(one.key, one.copy) then
        isAnyRestored = true
      elseif one.mayDrop then
        dropped[#dropped + 1] = one.key
      else
        return expireAgain, one.key
      end
    end
  end
  return expireAgain
end
