--! run-commands

-- Runs the reads of a transaction, whose keys begin at `keys[key]`, and appends their results to `replies`.
-- Then appends a list with two fields for each of those keys that has an expiry: its index among them, and the
-- server time in ms at which it expires. See expired-keys.lua.
local function runReads(commands, keys, key, replies)
  runCommands(commands, replies)
  local expiring, seen, nowMs = {}, {}, nil
  for i = key, #keys do
    local leftMs = not seen[keys[i]] and redis.pcall('pttl', keys[i])
    seen[keys[i]] = true
    if type(leftMs) == 'number' and leftMs >= 0 then
      if not nowMs then
        local time = redis.call('time')
        nowMs = time[1] * 1000 + math.floor(time[2] / 1000)
      end
      expiring[#expiring + 1] = i - key
      expiring[#expiring + 1] = string.format('%.0f', nowMs + leftMs)
    end
  end
  replies[#replies + 1] = expiring
  return replies
end
