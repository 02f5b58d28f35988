-- Returns the greatest fence of all slots, or 0 if the field `top` is missing.
local function topFence(node)
  return (redis.call('hget', node.key, 'top') or 0) + 0
end

-- Whether a slot on this node has this token, in its lease or as its fence: see slots.lua.
--
-- A node gives a token to one lease only. Any two majorities share a node, so the leases of a quorum have
-- distinct tokens.
--
-- A token above the greatest fence cannot be in use, so the slots are only read if stamps arrive out of
-- order. They are read once per script, and cached in `node.usedTokens`. The cache is not updated, so a
-- script must not check a token that it has granted itself.
local function isUsed(node, token)
  if token > topFence(node) then return false end
  if not node.usedTokens then
    node.usedTokens = {}
    local names, seen = {}, { [false] = true }
    for slot = 0, tonumber(redis.call('hget', node.key, 'high') or node.limit or 1) - 1 do
      local name = string.format('%d', slot)
      names[2 * slot + 1], names[2 * slot + 2] = name, 'f' .. name
    end
    for _, text in ipairs(redis.call('hmget', node.key, unpack(names))) do
      if not seen[text] then
        seen[text] = true
        node.usedTokens[tonumber(string.match(text, ':(%d+) ') or text) or 0] = true
      end
    end
  end
  return node.usedTokens[token]
end
