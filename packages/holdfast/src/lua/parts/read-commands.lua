-- Parses the caller's commands, whose keys begin at `keys[key]` and whose arguments begin at `args[arg]`.
-- Each begins with the argument 'keyCount argumentCount name'. Its keys come before its arguments, unless a
-- layout follows the second number, with a letter for each word: '2 2kaka MSET'.
-- In a transaction, the argument 'reads' or 'writes' comes first. It is followed by 'expiring' and four more
-- arguments for each written key that may have expired since it was read: see expired-keys.lua.
-- Returns a list of commands, with the fields `role` and `expiring`.
local function readCommands(keys, key, args, arg)
  local commands = { expiring = {} }
  if args[arg] == 'reads' or args[arg] == 'writes' then commands.role, arg = args[arg], arg + 1 end
  while args[arg] == 'expiring' do
    commands.expiring[#commands.expiring + 1] = {
      key = keys[key + args[arg + 1]],
      atMs = args[arg + 2] + 0,
      keepsExpiry = args[arg + 3] == '1',
      isCombined = args[arg + 4] == '1',
    }
    arg = arg + 5
  end
  while arg <= #args do
    local keyCount, argCount, layout, name = string.match(args[arg], '^(%d+) (%d+)(%a*) (.*)$')
    local command = { name }
    keyCount = tonumber(keyCount)
    for i = 1, keyCount + argCount do
      if layout == '' and i <= keyCount or layout ~= '' and string.sub(layout, i, i) == 'k' then
        command[i + 1], key = keys[key], key + 1
      else
        command[i + 1], arg = args[arg + 1], arg + 1
      end
    end
    commands[#commands + 1], arg = command, arg + 1
  end
  return commands
end
