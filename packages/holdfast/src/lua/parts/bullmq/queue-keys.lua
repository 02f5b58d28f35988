-- BullMQ's own keys, whose names integrations/bullmq/queue-checks.ts verifies. Holdfast reads them, so that one
-- script reads a job's state and changes its place. It writes to them only in `moveToFront`.

local function queueKey(prefix, name)
  return prefix:sub(1, -#'holdfast:' - 1) .. name
end

local function isPaused(prefix)
  return redis.call('hexists', queueKey(prefix, 'meta'), 'paused') == 1
end

local function isRemovedOrFinished(prefix, jobId)
  local job = queueKey(prefix, jobId)
  return redis.call('exists', job) == 0 or redis.call('hexists', job, 'finishedOn') == 1
end

-- Searches the first `count` entries of a list, the last ones if `count` is negative, or all if it is 0.
local function isAmong(list, jobId, count)
  local found = redis.pcall('lpos', list, jobId, 'rank', count < 0 and -1 or 1, 'maxlen', math.abs(count))
  if type(found) ~= 'table' then return found ~= false end
  -- LPOS came with Redis 6.0.6.
  for _, id in ipairs(redis.call('lrange', list, math.min(count, 0), math.max(count, 0) - 1)) do
    if id == jobId then return true end
  end
  return false
end

-- Returns 'delayed', 'active', 'queued' (waiting or prioritized) or 'gone'.
local function readState(prefix, jobId)
  if redis.call('zscore', queueKey(prefix, 'delayed'), jobId) then return 'delayed' end
  if isRemovedOrFinished(prefix, jobId) then return 'gone' end
  if isAmong(queueKey(prefix, 'active'), jobId, 0) then return 'active' end
  if redis.call('zscore', queueKey(prefix, 'waiting-children'), jobId) then return 'gone' end
  if redis.call('zscore', queueKey(prefix, 'prioritized'), jobId) then return 'queued' end
  -- A long list is not searched. The job can be nowhere else, unless somebody has deleted one of BullMQ's keys.
  local wait = queueKey(prefix, 'wait')
  return (redis.call('llen', wait) > MAX_PER_CALL or isAmong(wait, jobId, 0)) and 'queued' or 'gone'
end

-- Returns the jobs that the workers will fetch next, in that order.
local function readNextJobs(prefix, count)
  local jobIds, last = {}, redis.call('lrange', queueKey(prefix, 'wait'), -count, -1)
  for i = #last, 1, -1 do jobIds[#jobIds + 1] = last[i] end
  return #jobIds > 0 and jobIds or redis.call('zrange', queueKey(prefix, 'prioritized'), 0, count - 1)
end

-- Moves a queued job to the front of the jobs with its priority, and returns whether it has found the job.
-- A promoted job is near one end of the list, so the search widens from both. BullMQ's `changePriority()`
-- searches from the front alone, which takes 24 ms for a million jobs.
local function moveToFront(prefix, jobId)
  local wait, prioritized = queueKey(prefix, 'wait'), queueKey(prefix, 'prioritized')
  local score = redis.call('zscore', prioritized, jobId)
  if score then
    redis.call('zadd', prioritized, score - score % JOB_PRIORITY_STEP, jobId)
    return true
  end
  local reach, length = MAX_JOB_LINE_WIDTH, redis.call('llen', wait)
  repeat
    reach = reach * 2
    local side = isAmong(wait, jobId, reach) and 1 or isAmong(wait, jobId, -reach) and -1
    if side then
      redis.call('lrem', wait, side, jobId)
      redis.call('rpush', wait, jobId)
      return true
    end
  until 2 * reach >= length
  return false
end
