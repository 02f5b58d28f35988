-- Reads a queue for an inspection, and finds the processes in it that a hand-off would skip because they are
-- not subscribed. Such a process is *unheard*. It may be dead, or only poll: inspect/presence.ts decides.

-- By channel: 'heard', 'unheard', or 'unknown' if the user may not run PUBSUB. Kept for one call of the script.
local hearing

local function hearingOf(entry)
  -- An entry ends with 'kind channel'. An 'r' comes second, since it is also a mode of a read-write lock.
  local kind, channel = string.match(entry, ' ([psq]) (.*)$')
  if not kind then kind, channel = string.match(entry, ' (r) (.*)$') end
  if not kind then return 'unknown' end
  hearing = hearing or {}
  if not hearing[channel] then
    local subscribers = redis.pcall('pubsub', (kind == 's' or kind == 'r') and 'shardnumsub' or 'numsub', channel)[2]
    hearing[channel] = not subscribers and 'unknown' or subscribers > 0 and 'heard' or 'unheard'
  end
  return hearing[channel]
end

-- Looks at the first `most` entries. Returns two values:
--   listed  {entry, ticket, …}, in the order of the queue: the first `shown` waiters of heard processes, and as
--           many of each other process. So it has the first `shown` living waiters, whoever turns out to be dead
--   survey  {how many entries were not looked at, {clientId, hearing, its entries, its last ticket, …}}, for the
--           processes that are not heard; all strings
local function surveyQueue(queue, most, shown)
  local entries = most > 0 and redis.call('zrange', queue, '0', string.format('%.0f', most - 1)) or {}
  local listed, processes, doubtful, heard = {}, {}, {}, { count = 0 }
  for _, entry in ipairs(entries) do
    local dot = string.find(entry, '.', 1, true) or 0
    local clientId = string.sub(entry, dot + 1, dot + CLIENT_ID_LENGTH)
    local group = processes[clientId]
    if not group then
      local state = hearingOf(entry)
      group = state == 'heard' and heard or { count = 0, clientId = clientId, state = state }
      processes[clientId] = group
      if group ~= heard then doubtful[#doubtful + 1] = group end
    end
    group.count, group.last = group.count + 1, entry
    if group.count <= shown then
      listed[#listed + 1] = entry
      listed[#listed + 1] = redis.call('zscore', queue, entry)
    end
  end
  local found = {}
  for _, group in ipairs(doubtful) do
    for _, field in ipairs({ group.clientId, group.state, tostring(group.count), redis.call('zscore', queue, group.last) }) do
      found[#found + 1] = field
    end
  end
  local unchecked = #entries < most and 0 or redis.call('zcard', queue) - #entries
  return listed, { string.format('%.0f', unchecked), found }
end
