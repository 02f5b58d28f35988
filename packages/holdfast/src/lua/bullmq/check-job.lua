-- Reads the state of a due job, and takes it out of its lines if it waits no more. The job keeps its deadline for
-- as long as it is parked or a worker may still park it, so no parked job is ever forgotten.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1] jobId
-- ARGV[2] leastDelay  of the job, if it is parked
-- ARGV[3] mostDelay
-- ARGV[4] purpose  'read' does nothing more. 'resume' says that the client will promote the job if it is parked.
--   'sweep' also says that its deadline has passed
-- Returns {the jobs to promote, 'parked', 'queued', 'active' or 'gone', its `attemptsStarted`, 1 if the queue is
--   paused or else 0}
local prefix = KEYS[1]
local jobId, leastDelay, mostDelay, purpose = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
--! bullmq/job-lines
--! bullmq/forget-jobs
--! bullmq/queue-keys

local state, job = readState(prefix, jobId), redis.call('hmget', queueKey(prefix, jobId), 'delay', 'ats')
if state == 'delayed' then
  local delay = tonumber(job[1]) or 0
  state = delay >= tonumber(leastDelay) and delay <= tonumber(mostDelay) and 'parked' or 'gone'
end
local reply = { {}, state, tonumber(job[2]) or 0, isPaused(prefix) and 1 or 0 }
if purpose == 'read' and state ~= 'gone' then return reply end

-- After a missed deadline, many successors are promoted. They may miss theirs too, as when workers without
-- `locked` fetch them.
local queue, width = openLines(prefix), purpose == 'sweep' and MAX_JOB_LINE_WIDTH
reply[1] = queue.toPromote
if state == 'gone' then
  -- Its successors may have been removed with it, as by `drain(true)`.
  local place = forgetJob(queue, jobId, width)
  if place and isRemovedOrFinished(prefix, jobId) then
    for depth = #place.lines, 1, -1 do forgetRemovedJobs(queue, place.lines[depth][1]) end
  end
  return reply
end

-- A worker that has stopped responding must not hold up the line. A job that is on its way to a worker is listed
-- as promoted, so that it is expedited even if the client dies now.
if state ~= 'active' then
  redis.call('zadd', queue.promoted, 'nx', queue.now, jobId)
elseif purpose == 'sweep' then
  forgetJob(queue, jobId, width)
end
redis.call('zadd', queue.deadlines, queue.deadline, jobId)
return reply
