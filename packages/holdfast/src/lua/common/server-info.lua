-- Reads the server's clock and settings. The caller passes one key, only for routing: a proxy such as
-- twemproxy closes the connection on a command without a key. A probe adds the key that it asks about.
-- ARGV[1] section  the section of INFO to read
-- Returns {seconds, microseconds, INFO, CLUSTER INFO}; the last two are '' if the server refuses them
-- Bundle: lock. Sent: by SHA.
local section = ARGV[1]

-- Runs a command, and returns '' if it fails.
local function optional(...)
  local ok, reply = pcall(redis.call, ...)
  return ok and type(reply) == 'string' and reply or ''
end
local info = optional('info', section)
local time = redis.pcall('time')
if time.err then return redis.error_reply('ERR TIME failed in a script: ' .. time.err) end
return { time[1], time[2], info, string.find(info, 'cluster_enabled:1', 1, true) and optional('cluster', 'info') or '' }
