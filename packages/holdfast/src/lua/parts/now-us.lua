-- Returns the server's clock in µs, or nil and an error reply.
local function clockUs()
  local time = redis.pcall('time')
  if time.err then return nil, redis.error_reply('ERR TIME failed in a script: ' .. time.err) end
  return time[1] * 1000000 + time[2]
end
