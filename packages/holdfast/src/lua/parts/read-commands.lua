-- Parses the caller's commands, whose keys begin at `key` and whose arguments begin at `arg`. Each begins
-- with the argument 'keyCount argumentCount name'. Its keys come before its arguments, unless a layout
-- follows the second number, with a letter for each word: '2 2kaka MSET'.
-- In a transaction, the argument 'reads' or 'writes' comes first. It is followed by 'expiring' and four more
-- arguments for each written key that may have expired since it was read: see expired-keys.lua.
-- Returns a list of commands, with the fields `role` and `expiring`.
local function readCommands(key, arg)
  local commands = { expiring = {} }
  if ARGV[arg] == 'reads' or ARGV[arg] == 'writes' then commands.role, arg = ARGV[arg], arg + 1 end
  while ARGV[arg] == 'expiring' do
    commands.expiring[#commands.expiring + 1] = { key = KEYS[key + ARGV[arg + 1]], atMs = ARGV[arg + 2] + 0, mayDrop = ARGV[arg + 3] == '1', copy = ARGV[arg + 4] }
    arg = arg + 5
  end
  while arg <= #ARGV do
    local keys, args, layout, name = string.match(ARGV[arg], '^(%d+) (%d+)(%a*) (.*)$')
    local command = { name }
    keys = tonumber(keys)
    for i = 1, keys + args do
      if layout == '' and i <= keys or layout ~= '' and string.sub(layout, i, i) == 'k' then
        command[i + 1], key = KEYS[key], key + 1
      else
        command[i + 1], arg = ARGV[arg + 1], arg + 1
      end
    end
    commands[#commands + 1], arg = command, arg + 1
  end
  return commands
end
