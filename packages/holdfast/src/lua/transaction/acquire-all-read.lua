-- The acquire of a transaction on several locks: runs lock/acquire-all.lua and, if that grants them, the
-- transaction's reads in the same atomic step.
-- KEYS[1…]              the keys of acquire-all.lua, then the keys of the reads
-- ARGV[1] holderId      identifies the caller's acquire, and its lease
-- ARGV[2] ttlMs         the length of the lease, from now
-- ARGV[3] lockKeyCount  how many of the keys belong to the locks: four for each
-- ARGV[4…]              the reads: see parts/transaction/read-commands.lua
-- Returns {the reply of acquire-all.lua}, after a grant with the results of parts/transaction/run-reads.lua
-- Bundle: full. Sent: as text the first time.
local holderId, ttlMs, lockKeyCount = ARGV[1], ARGV[2], ARGV[3]

--! script lock/acquire-all
local lockKeys = {}
for i = 1, tonumber(lockKeyCount) do lockKeys[i] = KEYS[i] end
local reply = acquireAll(lockKeys, { holderId, ttlMs })
if reply[1] == 'busy' then return { reply } end
--! transaction/run-reads
return runReads(KEYS, #lockKeys + 1, ARGV, 4, reply)
