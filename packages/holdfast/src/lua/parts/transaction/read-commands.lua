-- Parses the user's commands of a transaction or `lease.guard()`. A script has to receive keys apart from
-- other arguments, so the client splits each command, and this function puts it together again.
--
-- The keys begin at `keys[key]`. All other words are in the text `args[arg]`, each after its length in bytes
-- and a colon. Each command begins with its layout, which has a letter for each word after the name: k for
-- the next key, and a for the next word of the text.
-- For example, the keys {'x', 'y'} and the text 'kaka4:MSET1:12:20' give MSET x 1 y 20.
-- Returns the list of commands, and the position of the next argument.
local function readCommands(keys, key, args, arg)
  -- The nils reserve space, since growing a table costs as much as a simple command.
  local commands, byte, match, sub = { nil, nil, nil, nil }, string.byte, string.match, string.sub
  local text, at, keyLetter = args[arg] or '', 1, byte('k')
  while at <= #text do
    local layout, length, first = match(text, '^([ka]*)(%d+):()', at)
    at = first + length
    local command = { sub(text, first, at - 1), nil, nil, nil }
    for i = 1, #layout do
      if byte(layout, i) == keyLetter then
        command[i + 1], key = keys[key], key + 1
      else
        length, first = match(text, '^(%d+):()', at)
        at = first + length
        command[i + 1] = sub(text, first, at - 1)
      end
    end
    commands[#commands + 1] = command
  end
  return commands, arg + 1
end
