-- Extends the deadlines of the jobs that this process attends to, and takes over jobs whose deadline has passed.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1…] the jobs that this process attends to
-- Returns {{}, the jobs that it takes over, the first promoted jobs, the jobs without a place at the front of the
--   queue}. The last two are empty if no promoted job waits, or if the queue is paused
local prefix = KEYS[1]
--! bullmq/job-lines
--! bullmq/queue-keys

local queue = openLines(prefix)

local function extend(jobIds)
  for first = 1, #jobIds, MAX_PER_CALL do
    local members = {}
    for i = first, math.min(first + MAX_PER_CALL - 1, #jobIds) do
      members[#members + 1] = queue.deadline
      members[#members + 1] = jobIds[i]
    end
    redis.call('zadd', queue.deadlines, 'xx', unpack(members))
  end
end

if redis.call('exists', queue.deadlines) == 0 then return { {}, {}, {}, {} } end
extend(ARGV)

-- No job of a paused queue can start. One check in each sweep still removes the keys of jobs that are gone.
local paused, seconds = isPaused(prefix), queue.deadline - JOB_DEADLINE_SECONDS
local missed = redis.call('zrangebyscore', queue.deadlines, 0, seconds, 'limit', 0, paused and 1 or MAX_PER_CALL)
extend(missed)

local promoted, nextJobs = paused and {} or redis.call('zrange', queue.promoted, 0, MAX_JOB_LINE_WIDTH - 1), {}
for _, jobId in ipairs(#promoted > 0 and readNextJobs(prefix, MAX_JOB_LINE_WIDTH) or {}) do
  if redis.call('hexists', queue.places, jobId) == 0 then nextJobs[#nextJobs + 1] = jobId end
end
return { {}, missed, promoted, nextJobs }
