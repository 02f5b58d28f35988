-- Checks that a hand-off can notify a process, by running the same pub/sub commands. If the server rejects
-- them, or counts no subscriber although there is one, the script fails.
-- KEYS[1] lock       or any other key that the process waits for; only selects the hash slot
-- ARGV[1] channel    the channel that the process is subscribed to
-- ARGV[2] isSharded  '1' in a Cluster
-- Returns 'heard'
redis.call('exists', KEYS[1])
local sharded = ARGV[2] == '1'
local reply = redis.pcall('pubsub', sharded and 'shardnumsub' or 'numsub', ARGV[1])
if reply.err then return reply end
if reply[2] == 0 then
  return redis.error_reply('ERR PUBSUB NUMSUB counts no subscriber in a script, although there is one')
end
reply = redis.pcall(sharded and 'spublish' or 'publish', ARGV[1], '')
return type(reply) == 'table' and reply or 'heard'
