-- A transaction's replies have to be the same with every client and its options. So each value is a string
-- whose first character is its type: ':' an integer, '_' null, '$' text, and '?' text that contains U+FFFD,
-- which a client otherwise puts in place of bytes that are not UTF-8.
local function typed(reply)
  if type(reply) == 'number' then return string.format(':%.0f', reply) end
  if type(reply) == 'string' then return (string.find(reply, '\239\191\189', 1, true) and '?' or '$') .. reply end
  if not reply then return '_' end
  if reply.ok then return '$' .. reply.ok end
  for i = 1, #reply do reply[i] = typed(reply[i]) end
  return reply
end

-- Runs the result of `readCommands`. Appends 'ok' or 'error' and the reply to `replies` for each command.
-- Returns whether a command has failed.
local function runCommands(commands, replies)
  local anyFailed = false
  for _, command in ipairs(commands) do
    local reply = redis.pcall(unpack(command))
    local failed = type(reply) == 'table' and reply.err
    replies[#replies + 1] = failed and 'error' or 'ok'
    replies[#replies + 1] = failed or commands.role and typed(reply) or reply
    anyFailed = anyFailed or failed
  end
  return anyFailed
end
