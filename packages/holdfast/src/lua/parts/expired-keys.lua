-- A key may expire, or be deleted, between the reads of a transaction and its writes. As in MULTI, the writes
-- then find no key. But an INCR would create one that never expires, so the new key gets the old one's expiry.
-- protocol/expiring-keys.ts explains the fields of `expiring`.

-- Call this before the writes. Returns the function to call after them, or nil and a key that they need and
-- that has expired.
local function keepExpiries(expiring)
  local gone = {}
  for _, one in ipairs(expiring) do
    if redis.call('exists', one.key) == 0 then
      local time = redis.call('time')
      one.leftMs = one.atMs - time[1] * 1000 - math.floor(time[2] / 1000)
      if one.isCombined and one.leftMs <= 0 then return nil, one.key end
      if one.keepsExpiry then gone[#gone + 1] = one end
    end
  end
  return function()
    for _, one in ipairs(gone) do
      -- If no time is left, this deletes the key.
      if redis.call('pttl', one.key) == -1 then redis.call('pexpire', one.key, string.format('%.0f', one.leftMs)) end
    end
  end
end
