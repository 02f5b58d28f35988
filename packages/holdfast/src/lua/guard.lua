-- Runs the caller's commands atomically if it still has all its leases. A duplicate call does nothing.
-- KEYS[1…]           the locks; then the guard key of each; then the commands' keys. A guard key has the
--                    lease's last call, 'value number', for a day, since the lease may be renewed before the
--                    call is sent again. guard-end.lua shortens that
-- ARGV[1] leases     see parts/check-leases.lua
-- ARGV[2] number     of this call, from 1; '' for reads, which may run twice and need no guard keys
-- ARGV[3…]           the commands: see parts/read-commands.lua
-- Returns {'done', 'ok' or 'error', reply, …} with one pair for each command; {'lost' or 'expired', the
-- lock's number}; {'again'}; or the error of parts/admit-writes.lua. The reads of a transaction add a field:
-- see parts/run-reads.lua
--! check-leases
--! read-commands
--! run-commands
--! run-reads
--! admit-writes
local count, gone = checkLeases(KEYS, ARGV[1], 1)
if ARGV[2] == '' then return gone or runReads(readCommands(KEYS, count + 1, ARGV, 3), KEYS, count + 1, { 'done' }) end
local values = {}
for value in string.gmatch(ARGV[1], '(%S+) %d+ %d+ ') do
  values[#values + 1] = value
  local lastValue, last = string.match(redis.call('get', KEYS[count + #values]) or '', '^(%S+) (%d+)$')
  if lastValue == value and tonumber(last) >= tonumber(ARGV[2]) then return { 'again' } end
end
if gone then return gone end
local commands, replies = readCommands(KEYS, 2 * count + 1, ARGV, 3), { 'done' }
local refusal, afterWrites
if commands.role == 'writes' then refusal, afterWrites = admitWrites(commands, KEYS[count]) end
if refusal then return refusal end
-- A server that is out of memory refuses only the first write of a script, so this comes before the commands.
for i, value in ipairs(values) do
  redis.call('set', KEYS[count + i], value .. ' ' .. ARGV[2], 'px', tostring(DAY_MS))
end
if commands.role == 'reads' then return runReads(commands, KEYS, 2 * count + 1, replies) end
runCommands(commands, replies)
if afterWrites then afterWrites() end
return replies
