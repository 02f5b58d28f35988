--! queue/overload-record

-- Records that a caller has given up, in the queue or during its work: see overload.lua. That only counts if
-- it had about as much time as those at the front have waited. The second waiter stands for them, since the
-- first may have been moved there.
-- `report` is 'patienceMs agoMs': '2000 15' says that it gave up 15 ms ago, 2 s after its call.
local function gaveUp(queue, offers, holder, report)
  local ticket = redis.call('zrange', queue, '1', '1', 'withscores')[2]
  if not ticket then return end
  local patienceMs, agoMs = string.match(report, '(%d+) (%d+)$')
  local time = redis.call('time')
  local atUs, patienceUs = time[1] * 1000000 + time[2] - agoMs * 1000, patienceMs * 1000
  if patienceUs < 0.9 * (atUs - ticket) then return end
  local record, member = readRecord(offers, classOf(holder), atUs)
  record = record or { class = classOf(holder), member = member, strikes = 0, sinceUs = atUs, lastUs = atUs }
  record.lastUs, record.patienceUs, record.isNew = math.max(record.lastUs, atUs), patienceUs, '1'
  writeRecord(offers, record)
end
