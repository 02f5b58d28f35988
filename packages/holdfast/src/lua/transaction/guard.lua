-- Runs the caller's commands atomically if it still has all its leases. This is the script of
-- `lease.guard()`, and of a transaction's reads and writes when they are not part of an acquire or a commit.
--
-- A client may resend a call, and the commands must not run twice. So a lock's guard key contains the last
-- call of its lease as 'holderId:token number', such as 'hf1-…:1767225600000000 3', and a duplicate only gets
-- the reply 'again'. The key stays for a day, since the lease may be renewed before the call is sent again.
-- guard-end.lua shortens that.
--
-- KEYS[1…]            the locks; then the guard key of each; then the commands' keys
-- ARGV[1] leasesText  the caller's leases: see parts/transaction/check-leases.lua
-- ARGV[2] callNumber  counts the lease's calls from 1; '' for reads that may run twice, and need no guard
--                     keys
-- ARGV[3] callRole    'guard', or the 'reads' or 'writes' of a transaction
-- ARGV[4…]            the commands: see parts/transaction/read-commands.lua
-- Returns {'done', 'ok' or 'error', reply, …} with one pair for each command; {'lost' or 'expired', the
-- lock's number}; {'again'}; or the error of parts/transaction/admit-writes.lua. The reads of a transaction
-- add fields: see parts/transaction/run-reads.lua
-- Bundle: lock. Sent: by SHA.
local leasesText, callNumber, callRole = ARGV[1], ARGV[2], ARGV[3]

--! transaction/check-leases
--! transaction/run-commands
--! transaction/append-results
--! transaction/run-reads
--! transaction/admit-writes
local leases, gone = checkLeases(KEYS, leasesText, 1)
local count, role = #leases, callRole
if callNumber == '' then return gone or runReads(KEYS, count + 1, ARGV, 4, 'done') end

-- Recognise a duplicate. This comes before reporting a loss, since the first call has run under the lease.
for i, lease in ipairs(leases) do
  local lastValue, last = string.match(redis.call('get', KEYS[count + i]) or '', '^(%S+) (%d+)$')
  if lastValue == lease[1] and tonumber(last) >= tonumber(callNumber) then return { 'again' } end
end
if gone then return gone end

-- Check all writes before any of them runs. `refusal` is the error reply if one fails the check.
local refusal, commands, afterWrites
if role ~= 'reads' then refusal, commands, afterWrites = admitWrites(KEYS, 2 * count + 1, ARGV, 4, KEYS[count]) end
if refusal then return refusal end

-- Record the call. A server that is out of memory refuses only the first write of a script, so this comes
-- before the commands.
for i, lease in ipairs(leases) do
  redis.call('set', KEYS[count + i], lease[1] .. ' ' .. callNumber, 'px', tostring(DAY_MS))
end

-- Run the commands.
if role == 'reads' then return runReads(KEYS, 2 * count + 1, ARGV, 4, 'done') end
runCommands(commands)
if afterWrites then afterWrites() end
return appendResults({ 'done' }, commands, role == 'writes')
