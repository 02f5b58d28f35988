-- Finds a job in the line of its whole lock. It writes nothing.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1] jobId
-- Returns {{}}, and if the job has a place also {…, its position from 1, its `delay`}
local prefix = KEYS[1]
local jobId = ARGV[1]
--! bullmq/job-lines
--! bullmq/queue-keys

local place = readPlace(prefix .. 'places', jobId)
if not place then return { {} } end
local rank = redis.call('zrank', prefix .. 'line:' .. place.lines[1][1], jobId)
return { {}, (rank or 0) + 1, redis.call('hget', queueKey(prefix, jobId), 'delay') or '' }
