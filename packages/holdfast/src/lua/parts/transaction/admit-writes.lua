-- Checks the writes of a transaction or of `lease.guard()` before the first of them runs. Redis
-- cannot roll a script back, so a command that is refused half-way would leave the earlier writes applied.
--! transaction/read-commands
--! transaction/expired-keys

-- Asks whether this user may run a command. Returns true and the answer, or false and an error.
--
-- Valkey 9.1 crashes if some commands are checked with fewer than three words, and the client cannot know the
-- arity of every command. So a short command is first padded with `ownKey`, one of Holdfast's keys. If the
-- server objects to the number of arguments, it evidently checks the arity, and gets the command as it is.
local function checkPermission(command, ownKey)
  if #command >= 3 then return pcall(redis.acl_check_cmd, unpack(command)) end
  local isKnown, reply = pcall(redis.acl_check_cmd, command[1], command[2] or ownKey, ownKey)
  if isKnown or not string.find(type(reply) == 'table' and reply.err or reply, 'number of arg', 1, true) then
    return isKnown, reply
  end
  return pcall(redis.acl_check_cmd, unpack(command))
end

-- Parses the writes, which begin at `keys[key]` and `args[arg]`, and makes the checks that
-- only the server can make: whether it knows each command, and allows it for this user (Redis 7.0 or later),
-- and whether a key has expired. Returns an error reply; or nil, the commands, and the function to call after
-- them, if any.
local function admitWrites(keys, key, args, arg, ownKey)
  local commands, expiringAt = readCommands(keys, key, args, arg)

  -- Check each command. If the check itself fails with an error that is not recognised here, the command
  -- passes.
  for i = 1, redis.acl_check_cmd and #commands or 0 do
    local command = commands[i]
    local isKnown, reply = checkPermission(command, ownKey)
    if reply ~= true then
      local which = 'command ' .. i .. ' of ' .. #commands .. ' (' .. string.sub(command[1], 1, 40) .. ')'
      local why = not isKnown and tostring(type(reply) == 'table' and reply.err or reply) or ''
      if isKnown and not reply then
        return redis.error_reply('NOPERM this user lacks the permission for ' .. which
          .. ', or for one of its keys or channels')
      end
      if string.find(why, 'Invalid command', 1, true) then
        return redis.error_reply('EXECABORT ' .. which .. ' is unknown')
      end
      if string.find(why, 'number of arg', 1, true) then
        return redis.error_reply('EXECABORT ' .. which .. ' has the wrong number of arguments')
      end
    end
  end

  -- Check the keys that may have expired, if the caller has listed any.
  if not args[expiringAt] then return nil, commands end
  local afterWrites, expired = keepExpiries(keys, key, args, expiringAt)
  if afterWrites then return nil, commands, afterWrites end
  return redis.error_reply('EXECABORT the key "' .. string.sub(expired, 1, 100)
    .. '" has expired since it was read; run the transaction again')
end
