-- Reads one field of many jobs. It writes nothing.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1] field
-- ARGV[2…] the jobs
-- Returns {{}, the time in ms, the value of each job or ''}
local prefix = KEYS[1]
local field = ARGV[1]
--! bullmq/job-lines
--! bullmq/queue-keys

local jobPrefix, values = queueKey(prefix, ''), {}
for i = 2, #ARGV do values[i - 1] = redis.call('hget', jobPrefix .. ARGV[i], field) or '' end
return { {}, openLines(prefix).now / 1000, values }
