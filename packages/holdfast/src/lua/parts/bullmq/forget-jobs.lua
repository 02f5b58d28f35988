-- Removes what the lines know about jobs that wait no more.
--! bullmq/job-lines
--! bullmq/queue-keys

-- The process that has given the job a pass needs a moment to find out that it was not used.
local function deleteRecords(queue, jobId)
  redis.call('hdel', queue.places, jobId)
  redis.call('zrem', queue.deadlines, jobId)
  redis.call('zrem', queue.promoted, jobId)
  redis.call('expire', queue.prefix .. 'pass:' .. jobId, JOB_DEADLINE_SECONDS)
end

-- `width` replaces that of the job's lines. Returns the place that the job had.
local function forgetJob(queue, jobId, width)
  local place = readPlace(queue.places, jobId)
  if place then leaveLines(queue, jobId, place, 0, width) end
  deleteRecords(queue, jobId)
  return place
end

-- Forgets the removed and finished jobs among the first of a line. Their lines advance once, after all have left.
local function forgetRemovedJobs(queue, name)
  local lines, isListed = {}, {}
  for _, jobId in ipairs(redis.call('zrange', queue.line .. name, 0, MAX_REMOVED_JOBS - 1)) do
    local place = isRemovedOrFinished(queue.prefix, jobId) and readPlace(queue.places, jobId)
    if place then
      for depth = place.depth, 1, -1 do
        local line = place.lines[depth]
        redis.call('zrem', queue.line .. line[1], jobId)
        if not isListed[line[1]] then lines[#lines + 1], isListed[line[1]] = line, true end
      end
      deleteRecords(queue, jobId)
    end
  end
  for _, line in ipairs(lines) do advanceLine(queue, line[1], line[2]) end
end
