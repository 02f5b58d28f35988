-- Applies the writes of a transaction if the caller still has all its leases, and releases them. A duplicate
-- finds the locks released. The record only tells it what the first call has done.
-- KEYS[1…]            the four keys of release.lua for each lock; then the record; then the keys of the
--                     writes
-- ARGV[1] leasesText  see parts/check-leases.lua
-- ARGV[2] ownChannel  as for release.lua
-- ARGV[3…]            the writes: see parts/read-commands.lua
-- Returns {'done', the reply of release.lua for each lock}. If a write has failed, 'ok' or 'error' and the reply
-- follow for each write. A duplicate gets 'again' in place of 'done', or 'failed' if a write had failed.
-- {'lost' or 'expired', the lock's number} if it has neither written nor released anything. The same holds
-- for the error of parts/admit-writes.lua
local leasesText, ownChannel = ARGV[1], ARGV[2]

--! check-leases
--! run-commands
--! admit-writes
--! script lock/release
local leases, gone = checkLeases(KEYS, leasesText, 4)
local record, fields, failedWrites = KEYS[4 * #leases + 1], { 'done', nil }, nil
-- A server that is out of memory refuses only the first write of a script, so this comes before the commands.
if not gone and redis.call('set', record, 'again', 'px', tostring(COMMIT_TTL_MS), 'nx') then
  local refusal, writes, afterWrites = admitWrites(KEYS, 4 * #leases + 2, ARGV, 3, record)
  if refusal then
    redis.call('del', record)
    return refusal
  end
  if runCommands(writes) then
    failedWrites = writes
    redis.call('set', record, 'failed', 'px', tostring(COMMIT_TTL_MS))
  end
  if afterWrites then afterWrites() end
else
  fields[1] = redis.call('get', record)
  if not fields[1] then return gone end
end
for i = 1, #leases do
  local value, takenMs = leases[i][1], leases[i][2]
  local keys = { KEYS[4 * i - 3], KEYS[4 * i - 2], KEYS[4 * i - 1], KEYS[4 * i] }
  -- An error would hide that the writes were applied. The caller gets it when it repeats the release.
  local done, reply = pcall(release, keys, { value, ownChannel, '', '', takenMs ~= '0' and takenMs or nil })
  fields[i + 1] = done and reply or 'more'
  -- While the lock is still held, only the record stops a duplicate.
  if fields[i + 1] == 'more' then redis.call('pexpire', record, tostring(DAY_MS)) end
end
if not failedWrites then return fields end
--! append-results
return appendResults(fields, failedWrites, true)
