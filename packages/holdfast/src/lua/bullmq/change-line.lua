-- Moves a parked job to the line of the part of `all()` that has turned it away. It keeps its places in the
-- earlier lines, and steps aside in the later ones, where it would hold up jobs that can run.
-- KEYS[1] prefix  of the lines' keys
-- ARGV[1] jobId
-- ARGV[2] wantedDepth  the position of that line among the job's lines, from 1
-- ARGV[3…] the positions of the earlier lines in which it gives up its place. A throttle has changed the
--   order of the parts, so the job waits without their permits
-- Returns {the jobs to promote, 1 if the job is due or else 0}
local prefix = KEYS[1]
local jobId, wantedDepth = ARGV[1], ARGV[2]
--! bullmq/job-lines

local queue = openLines(prefix)
local place = readPlace(queue.places, jobId)
if not place then return { {}, 0 } end

local depth = math.min(tonumber(wantedDepth), #place.lines)
leaveLines(queue, jobId, place, depth)
local isDue = advance(queue, jobId, place, depth, isWithinWidth(queue, jobId, place))
if not isDue then redis.call('zrem', queue.deadlines, jobId) end
for i = 3, #ARGV do
  local overtaken = tonumber(ARGV[i])
  if overtaken < place.depth then
    local line = place.lines[overtaken]
    redis.call('zrem', queue.line .. line[1], jobId)
    advanceLine(queue, line[1], line[2])
  end
end
return { queue.toPromote, isDue and 1 or 0 }
