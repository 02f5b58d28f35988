-- Runs the result of `readCommands` (read-commands.lua), and replaces each command with its reply. As in
-- MULTI, a failure does not stop the later ones. Returns whether one has failed.
local function runCommands(commands)
  local anyFailed = false
  for i = 1, #commands do
    local reply = redis.pcall(unpack(commands[i])) or false
    commands[i] = reply
    anyFailed = anyFailed or type(reply) == 'table' and reply.err
  end
  return anyFailed
end
