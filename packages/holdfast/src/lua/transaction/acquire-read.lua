-- The acquire of a transaction: runs lock/acquire.lua and, if that grants the lock, the transaction's reads
-- in the same atomic step.
-- KEYS[1…]  the four keys of acquire.lua, then the keys of the reads
-- ARGV[1…]  the four arguments of acquire.lua, then the reads: see parts/transaction/read-commands.lua
-- Returns a list that begins with the reply of acquire.lua. After a grant, the results of the reads and the
-- expiries of their keys follow: see parts/transaction/run-reads.lua
-- Bundle: lock. Sent: as text the first time.

--! script lock/acquire
local reply = acquire(KEYS, ARGV)
-- A grant is a bare token, or a list that begins with 'yours'.
if type(reply) == 'table' and reply[1] ~= 'yours' then return { reply } end
--! transaction/run-reads
return runReads(KEYS, 5, ARGV, 5, reply)
