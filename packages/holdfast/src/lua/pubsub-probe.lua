-- Checks whether a release can tell a process that it is the next holder, by doing once what a hand-off does. If the server refuses that, or counts
-- no subscriber although there is one, the script fails.
-- KEYS[1] lock       or whatever else that process waits for; it decides the slot, and is not changed
-- ARGV[1] channel    where that process listens
-- ARGV[2] isSharded  '1' in a Cluster
-- Returns 'heard'
redis.call('exists', KEYS[1])
local sharded = ARGV[2] == '1'
local answer = redis.pcall('pubsub', sharded and 'shardnumsub' or 'numsub', ARGV[1])
if answer.err then return answer end
if answer[2] == 0 then return redis.error_reply('ERR PUBSUB NUMSUB counts no listener in a script, although there is one') end
answer = redis.pcall(sharded and 'spublish' or 'publish', ARGV[1], '')
return type(answer) == 'table' and answer or 'heard'
