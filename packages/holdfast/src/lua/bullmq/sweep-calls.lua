-- Extends the calls that this process attends to, and takes over those whose deadline has passed.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1…] the jobs that this process attends to
-- Returns the overdue jobs
local prefix = KEYS[1]

local calls, now = prefix .. 'calls', redis.call('time')[1]

local function extend(jobIds)
  for first = 1, #jobIds, MAX_PER_CALL do
    local members = {}
    for i = first, math.min(first + MAX_PER_CALL - 1, #jobIds) do
      members[#members + 1] = now + JOB_CALL_SECONDS
      members[#members + 1] = jobIds[i]
    end
    redis.call('zadd', calls, 'xx', unpack(members))
  end
end

extend(ARGV)
local overdue = redis.call('zrangebyscore', calls, 0, now, 'limit', 0, MAX_PER_CALL)
extend(overdue)
return overdue
