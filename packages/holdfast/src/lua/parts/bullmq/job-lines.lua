-- The lines of one BullMQ queue: integrations/bullmq/lines.ts explains them and lists their keys.
--
-- A job's place is stored as JSON:
--   { "lines": [["Yt3…", 2], ["k9Q…", 2], ["Zr7…", 10]], "priority": 0, "restarts": 0,
--     "depth": 1, "reached": 3, "names": ["tenant:7", "total"], "since": 1799528400000 }
-- `lines` has the name and the width of each line that the job may need. The job stands in the first `depth`
-- of them, and has once been in the first `reached`. `names` are those of its parts, in the order of their lines,
-- and `since` is when its wait began (ms). A place that 4.0 has written lacks these two, which are only reported.
--! bullmq/queue-keys

-- Returns what the other functions need. `toPromote` collects the jobs that have become due, each as {its id,
-- its delay or ''}. A script returns them, and its client promotes them.
local function openLines(prefix)
  local time = redis.call('time')
  return {
    prefix = prefix, line = prefix .. 'line:', places = prefix .. 'places',
    deadlines = prefix .. 'calls', promoted = prefix .. 'turns',
    now = time[1] * 1000000 + time[2], deadline = time[1] + JOB_DEADLINE_SECONDS, toPromote = {},
  }
end

local function readPlace(places, jobId)
  local text = redis.call('hget', places, jobId)
  return text and cjson.decode(text)
end

-- Adds the job to its next line, behind the jobs of the same priority. If it has been due there and has stepped
-- aside, it goes before them, or it would starve while two of its locks are both contended.
local function joinNextLine(queue, jobId, place)
  place.depth = place.depth + 1
  local key, score = queue.line .. place.lines[place.depth][1], place.priority * JOB_PRIORITY_STEP
  if place.depth > place.reached then
    local last = redis.call('zrevrangebyscore', key, score + JOB_PRIORITY_STEP - 1, score, 'withscores', 'limit', 0, 1)
    score, place.reached = (last[2] or score) + 1, place.depth
  end
  redis.call('zadd', key, score, jobId)
end

-- The depth that the job needs so as not to overtake anybody: that of its last line in which jobs stand.
local function fairDepth(queue, place)
  for depth = #place.lines, place.depth + 1, -1 do
    if redis.call('exists', queue.line .. place.lines[depth][1]) == 1 then return depth end
  end
  return place.depth
end

local function isWithinWidth(queue, jobId, place)
  local line = place.lines[place.depth]
  return not line or (redis.call('zrank', queue.line .. line[1], jobId) or 0) < line[2]
end

-- Moves the job on to `depth` for as long as it is within the width of its line, and stores its place. Returns
-- whether it is due.
local function advance(queue, jobId, place, depth, isDue)
  while isDue and place.depth < depth do
    joinNextLine(queue, jobId, place)
    isDue = isWithinWidth(queue, jobId, place)
  end
  redis.call('hset', queue.places, jobId, cjson.encode(place))
  return isDue
end

-- Advances the first `width` jobs of a line, and collects those that become due.
local function advanceLine(queue, name, width)
  for _, jobId in ipairs(redis.call('zrange', queue.line .. name, 0, width - 1)) do
    local place = not redis.call('zscore', queue.deadlines, jobId) and readPlace(queue.places, jobId)
    local standsHere = place and place.lines[place.depth][1] == name
    if standsHere and advance(queue, jobId, place, fairDepth(queue, place), true) then
      redis.call('zadd', queue.deadlines, queue.deadline, jobId)
      redis.call('zadd', queue.promoted, queue.now, jobId)
      local delay = redis.call('hget', queueKey(queue.prefix, jobId), 'delay')
      queue.toPromote[#queue.toPromote + 1] = { jobId, delay or '' }
    end
  end
end

-- Takes the job out of its lines beyond `depth`, and advances them. The deepest line goes first, so that those
-- who have waited there come before those who join it now.
local function leaveLines(queue, jobId, place, depth, width)
  while place.depth > depth do
    local line = place.lines[place.depth]
    place.depth = place.depth - 1
    redis.call('zrem', queue.line .. line[1], jobId)
    advanceLine(queue, line[1], width or line[2])
  end
end
