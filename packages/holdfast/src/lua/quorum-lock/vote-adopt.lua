-- The vote of one node of a quorum on an adoption: runs lock/adopt.lua with the shared fence.
-- KEYS[1] lockKey    has 'holderId:token' while it is held (docs/internals/protocol.md, "Formats")
-- KEYS[2] fenceKey   the last token: see parts/lock/fence.lua
-- KEYS[3] sharedKey  see parts/quorum-lock/shared-fence.lua
-- ARGV[1] group      the lock's member of the shared fence
-- ARGV[2…]           the arguments of adopt.lua
-- Returns the reply of adopt.lua
-- Bundle: full. Sent: by SHA.
local lockKey, fenceKey, sharedKey = KEYS[1], KEYS[2], KEYS[3]
local group = ARGV[1]

--! quorum-lock/shared-fence
--! script lock/adopt
if redis.call('exists', lockKey) == 1 then restoreFence(sharedKey, group, fenceKey) end
local reply = adopt(KEYS, { unpack(ARGV, 2) })
if reply[1] == 'granted' then shareFence(sharedKey, group, fenceKey) end
return reply
