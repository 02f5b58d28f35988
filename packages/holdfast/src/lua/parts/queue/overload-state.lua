-- Returns what protocol/overload.ts needs to tell whether a queue is overloaded: {{record, …}, {class,
-- ticket, …}}, all strings. The second list covers 100 waiters at each end of the queue, for the classes that
-- have a record. See overload-record.lua for records and classes.
local function overloadState(queue, offers)
  local records = redis.call('zrange', offers, '-1', '(0', 'byscore')
  local classes, waiters = {}, {}
  for _, record in ipairs(records) do classes[string.match(record, '%d+') or ''] = true end
  for _, range in ipairs(records[1] and { { '0', '99' }, { '-100', '-1' } } or {}) do
    local queued = redis.call('zrange', queue, range[1], range[2], 'withscores')
    for i = 1, #queued, 2 do
      local class = tostring(string.byte(queued[i], PATIENCE_CLASS_AT) or 0)
      if classes[class] then
        waiters[#waiters + 1] = class
        waiters[#waiters + 1] = queued[i + 1]
      end
    end
  end
  return { records, waiters }
end
