-- Returns the server's clock in µs, or nil and an error reply. The time is text, which is cheaper to pass to
-- a command than a number.
local function clockText()
  local time = redis.pcall('time')
  if time.err then return nil, redis.error_reply('ERR TIME failed in a script: ' .. time.err) end
  return time[1] .. string.sub('00000' .. time[2], -6)
end
