--! run-commands

-- Returns a key's value as 's' and the string or 'd' and its DUMP, or nothing if it is large or the user
-- lacks the permission. Each byte becomes one character, so that it passes through a client as UTF-8.
local function copyOf(key)
  local kind, value = 's', nil
  if redis.pcall('type', key).ok == 'string' then
    value = redis.pcall('get', key)
  elseif not redis.acl_check_cmd or select(2, pcall(redis.acl_check_cmd, 'dump', key)) == true then
    local bytes = redis.pcall('memory', 'usage', key)
    kind, value = 'd', type(bytes) == 'number' and bytes <= MAX_COPY_BYTES and redis.pcall('dump', key)
  end
  if type(value) ~= 'string' or #value > MAX_COPY_BYTES then return nil end
  return kind .. string.gsub(value, '[\128-\255]', function(c)
    local byte = string.byte(c)
    return string.char(byte < 192 and 194 or 195, 128 + byte % 64)
  end)
end

-- Runs the reads of a transaction, whose keys begin at `keys[key]`, and appends their results to `replies`.
-- Then appends a list with three fields for each of those keys that has an expiry: its index among them, the
-- server time in ms at which it expires and, if that is soon, a copy of its value. See expired-keys.lua.
local function runReads(commands, keys, key, replies)
  runCommands(commands, replies)
  local expiring, seen, nowMs, bytes = {}, {}, nil, 0
  for i = key, #keys do
    local leftMs = not seen[keys[i]] and redis.pcall('pttl', keys[i])
    seen[keys[i]] = true
    if type(leftMs) == 'number' and leftMs >= 0 then
      if not nowMs then
        local time = redis.call('time')
        nowMs = time[1] * 1000 + math.floor(time[2] / 1000)
      end
      local copy = leftMs <= COPY_WITHIN_MS and bytes < MAX_COPIES_BYTES and copyOf(keys[i]) or ''
      bytes = bytes + #copy
      for _, field in ipairs({ i - key, string.format('%.0f', nowMs + leftMs), copy }) do
        expiring[#expiring + 1] = field
      end
    end
  end
  replies[#replies + 1] = expiring
  return replies
end
