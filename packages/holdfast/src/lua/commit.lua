-- Applies the writes of a transaction if the caller still has all its leases, and releases them. A duplicate
-- finds the locks released. The record only tells it what the first call has done.
-- KEYS[1…]        the four keys of release.lua for each lock; then the record; then the keys of the writes
-- ARGV[1] leases  see parts/check-leases.lua
-- ARGV[2] own     as for release.lua
-- ARGV[3…]        the writes: see parts/read-commands.lua
-- Returns {'done', the replies of release.lua, 'ok' or 'error', reply, …} with one pair for each write. For a
-- duplicate, {'again' or 'failed', the replies of release.lua}, where 'failed' means that a write had failed.
-- {'lost' or 'expired', the lock's number} if it has neither written nor released anything. The same holds
-- for the error of parts/admit-writes.lua
--! check-leases
--! read-commands
--! run-commands
--! admit-writes
--! script release
local count, gone = checkLeases(KEYS, ARGV[1], 4)
local record, released = KEYS[4 * count + 1], {}
local replies = { 'done', released }
-- A server that is out of memory refuses only the first write of a script, so this comes before the commands.
if not gone and redis.call('set', record, 'again', 'px', tostring(COMMIT_TTL_MS), 'nx') then
  local commands = readCommands(KEYS, 4 * count + 2, ARGV, 3)
  local refusal, afterWrites = admitWrites(commands, record)
  if refusal then
    redis.call('del', record)
    return refusal
  end
  if runCommands(commands, replies) then redis.call('set', record, 'failed', 'px', tostring(COMMIT_TTL_MS)) end
  afterWrites()
else
  replies[1] = redis.call('get', record)
  if not replies[1] then return gone end
end
for value, takenMs in string.gmatch(ARGV[1], '(%S+) %d+ (%d+) ') do
  local at = 4 * #released
  local keys = { KEYS[at + 1], KEYS[at + 2], KEYS[at + 3], KEYS[at + 4] }
  -- An error would hide that the writes were applied. The caller gets it when it repeats the release.
  local done, reply = pcall(release, keys, { value, ARGV[2], '', '', takenMs ~= '0' and takenMs or nil })
  released[#released + 1] = done and reply or 'more'
  -- While the lock is still held, only the record stops a duplicate.
  if released[#released] == 'more' then redis.call('pexpire', record, tostring(DAY_MS)) end
end
return replies
