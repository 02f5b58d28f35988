-- A semaphore on one node of a quorum is one hash, so that it is lost as a whole or not at all. A slot is a
-- number below the limit, which stands for one permit. A stamp is a token that a caller proposes to all
-- nodes.
--
--   field        value
--   <slot>       'holderId:token endsUs', where the expiry is in this server's time
--   f<slot>      the slot's fence: the greatest stamp that was accepted for it
--   =<holderId>  the holder's slots on this node, such as ',3,7,'
--   top          the greatest fence; versions before 1.1.0 do not write it
--   limit        'limit stamp', where the stamp orders the changes of the limit
--   version      the version of the limit, if it has one
--   high         an exclusive upper bound on the held slots
--
-- For example, holder H has slot 3 of five for 30 s:
--
--   '3'   'H:1767225600000000 1767225630000000'    '=H'   ',3,'                 'limit'  '5 0'
--   'f3'  '1767225600000000'                       'top'  '1767225600000000'    'high'   '5'
--
-- The parameter `node` is a table with the hash's `key`, the time `nowUs` and, if it is known, the `limit`.

-- Returns the holder, token and expiry in a slot's value. An empty slot has the expiry 0.
local function parseSlot(text)
  if not text then return nil, nil, 0 end
  local holder, token, ends = string.match(text, '^(%S+):(%d+) (%d+)$')
  return holder, token, tonumber(ends)
end

local function slotAt(node, slot)
  return parseSlot(redis.call('hget', node.key, slot))
end

-- Adds a slot to the holder's list if `has` is true, and otherwise removes it.
local function index(node, holder, slot, has)
  local list = redis.call('hget', node.key, '=' .. holder) or ','
  list = (string.gsub(list, ',' .. slot .. ',', ',')) .. (has and slot .. ',' or '')
  if list == ',' then
    redis.call('hdel', node.key, '=' .. holder)
  else
    redis.call('hset', node.key, '=' .. holder, list)
  end
end

-- Frees a slot. Its fence stays.
local function drop(node, slot, holder)
  redis.call('hdel', node.key, slot)
  index(node, holder, slot, false)
end

local function fenceOf(node, slot)
  return tonumber(redis.call('hget', node.key, 'f' .. slot) or 0)
end

-- Keeps the key alive. It lives 26 hours, which outlasts every lease, or 30 days after setLimit.
local function refreshTtl(node)
  if redis.call('pttl', node.key) < TABLE_MIN_TTL_MS then redis.call('pexpire', node.key, TABLE_TTL_MS) end
end

local function topFence(node)
  return tonumber(redis.call('hget', node.key, 'top') or 0)
end

-- Gives a slot to a holder, whoever had it before, and raises the fences to the token.
local function take(node, slot, holder, token, leaseMs)
  local before = slotAt(node, slot)
  if before and before ~= holder then index(node, before, slot, false) end
  redis.call('hset', node.key, slot, string.format('%s:%s %.0f', holder, token, node.nowUs + leaseMs * 1000))
  if tonumber(token) > fenceOf(node, slot) then redis.call('hset', node.key, 'f' .. slot, token) end
  if tonumber(token) > topFence(node) then redis.call('hset', node.key, 'top', token) end
  index(node, holder, slot, true)
  refreshTtl(node)
end

-- Iterates over a holder's slots, including expired ones.
local function slotsOf(node, holder)
  return string.gmatch(redis.call('hget', node.key, '=' .. holder) or '', '%d+')
end

-- Returns the slots that are free or this holder's, and the ms until the next other slot expires (-1 if there
-- is none). After the limit is lowered, none are free until the slots above it are released. Each of those is
-- held on a majority, so every later majority includes a node that refuses.
local function freeFor(node, holder)
  local free, firstUs = {}, nil
  local high = tonumber(redis.call('hget', node.key, 'high') or node.limit)
  local blocked, names = false, {}
  for slot = 0, math.max(node.limit, high) - 1 do names[slot + 1] = slot end
  local texts = redis.call('hmget', node.key, unpack(names))
  for slot = 0, #names - 1 do
    local other, _, ends = parseSlot(texts[slot + 1])
    if other and other ~= holder and ends > node.nowUs then
      firstUs = math.min(firstUs or ends, ends)
      blocked = blocked or slot >= node.limit
    elseif slot < node.limit then
      free[#free + 1] = slot
    end
  end
  if blocked then free = {} elseif high > node.limit then redis.call('hset', node.key, 'high', node.limit) end
  return free, firstUs and math.ceil((firstUs - node.nowUs) / 1000) or -1
end
