-- Encodes a reply so that it is the same with every client and its options. Each value becomes a string whose
-- first character is its type: ':' an integer, '_' null, '$' text, and '?' text that contains U+FFFD, which a
-- client otherwise puts in place of bytes that are not UTF-8. So {7, 'a', false} becomes {':7', '$a', '_'}.
local function typed(reply)
  local kind = type(reply)
  if kind == 'number' then return string.format(':%.0f', reply) end
  if kind == 'string' then return (string.find(reply, '\239\191\189', 1, true) and '?' or '$') .. reply end
  if not reply then return '_' end
  if reply.ok then return '$' .. reply.ok end
  for i = 1, #reply do reply[i] = typed(reply[i]) end
  return reply
end

-- Appends 'ok' or 'error' and the reply to `fields`, for each of the replies that `runCommands` has left.
local function appendResults(fields, replies, isTransaction)
  for i = 1, #replies do
    local reply = replies[i]
    local failed = type(reply) == 'table' and reply.err
    fields[#fields + 1] = failed and 'error' or 'ok'
    fields[#fields + 1] = failed or isTransaction and typed(reply) or reply
  end
  return fields
end
