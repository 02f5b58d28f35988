-- Returns the holders that block a request, for deadlock detection. These are full holderIds, which must
-- never be shown. Read-only.
-- KEYS[1] main
-- KEYS[2] queue
-- ARGV[1] maxHolders above this, the reply is 'unknown'
-- ARGV[2] permits    requested, or the weight of a read-write mode; if enough are free and the queue is
--                    empty, no holder blocks; '' = all holders
-- Returns {holderId, …} of unexpired leases, or 'unknown' (too many, or another library's lock)
local kind = redis.call('type', KEYS[1]).ok
local maxHolders = tonumber(ARGV[1])
if kind == 'none' then return {} end
if kind == 'string' then
  local holder = string.match(redis.call('get', KEYS[1]), '^(hf1%-[^:]+):')
  return holder and { holder } or 'unknown'
end
--! now-us
local nowUs, clockError = clockUs()
if clockError then return clockError end
local holders, seen, held, limit = {}, {}, 0, nil
local weights = { r = 1, u = UPGRADEABLE_WEIGHT, w = WRITE_WEIGHT }
local function add(holder, permits)
  held = held + permits
  if not seen[holder] then holders[#holders + 1] = holder end
  seen[holder] = true
end
if kind == 'zset' then
  limit = redis.call('zscore', KEYS[1], '#limit') or weights.w
  local leases = redis.call('zrange', KEYS[1], string.format('(%.0f', nowUs), '+inf', 'byscore',
    'limit', 0, maxHolders + 1)
  for _, lease in ipairs(leases) do
    local holder, permits = string.match(lease, '^(hf1%-%S+) (%w+)$')
    if holder then add(holder, tonumber(permits) or weights[permits]) end
  end
elseif kind == 'hash' then
  limit = string.match(redis.call('hget', KEYS[1], 'limit') or '', '^%d+')
  for _, slot in ipairs(redis.call('hgetall', KEYS[1])) do
    local holder, ends = string.match(slot, '^(hf1%-%S+):%d+ (%d+)$')
    if holder and tonumber(ends) > nowUs then add(holder, 1) end
  end
else
  return 'unknown'
end
if #holders > maxHolders then return 'unknown' end
local wanted = tonumber(ARGV[2])
if wanted and limit and held + wanted <= tonumber(limit) and redis.call('exists', KEYS[2]) == 0 then return {} end
return holders
