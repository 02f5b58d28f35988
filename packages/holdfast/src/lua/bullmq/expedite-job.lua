-- Moves a promoted job to the front of the queue.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1] jobId
-- Returns {the jobs to promote}
local prefix = KEYS[1]
local jobId = ARGV[1]
--! bullmq/job-lines
--! bullmq/expedite

local queue = openLines(prefix)
expedite(queue, jobId)
return { queue.toPromote }
