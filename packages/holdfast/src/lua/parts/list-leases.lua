-- Lists the leases among some members of a semaphore or read-write lock, for the scripts in admin/. `members` is a
-- reply of ZRANGE WITHSCORES (semaphore/leave.lua, read-write/read-write-state.lua). Returns a flat list with three
-- fields for each lease: its holderId without the secret, its token, and its expiry in µs. Cooldowns are left out.
local function listLeases(key, members)
  local found = {}
  for i = 1, #members, 2 do
    local holder, digit = string.match(members[i], '^(hf1%-%S+) (%S)')
    -- A semaphore's cooldown has a 0 before its permits, and a placeholder has 0 in place of the terms.
    if holder and digit ~= '0' and string.sub(holder, 27, 28) ~= '0.' then
      -- A token is stored as a negative score, so its sign is cut off.
      local at, token = #found, string.sub(redis.call('zscore', key, '=' .. holder), 2)
      found[at + 1], found[at + 2], found[at + 3] = string.sub(holder, 27), token, members[i + 1]
    end
  end
  return found
end
