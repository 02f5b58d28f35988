--! bullmq/forget-jobs
--! bullmq/queue-keys

-- Moves a promoted job to the front of the queue, and returns whether it has. A job whose promotion is still on
-- its way stays listed as promoted, so that a later script expedites it.
local function expedite(queue, jobId)
  local state = readState(queue.prefix, jobId)
  if state == 'delayed' then return false end
  redis.call('zrem', queue.promoted, jobId)
  if state ~= 'queued' then return false end
  if moveToFront(queue.prefix, jobId) then return true end
  forgetJob(queue, jobId)
  return false
end
