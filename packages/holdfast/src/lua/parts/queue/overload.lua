-- The rule for an overloaded queue: while callers keep running out of time, the newest of them goes first.
--
-- In an overloaded FIFO queue, the first waiter is always about to give up. Its grant crosses its request to
-- leave, or it starts work that it cannot finish. The newest waiter has all of its time left. Callers are
-- only compared with those of similar patience, so all others keep their order.
--! queue/overload-record

-- Returns {entry, ticket} of the waiter whose turn it is, and the record to pass to countTurn, if any. A
-- waiter that goes first moves to the front, so that it keeps its turn until its request fits.
--   first     {entry, ticket} of the first waiter
--   hasRoom   optional; a function that says whether any request could be granted now
--   stamp     optional; that of a quorum's request. Its nodes have to choose the same waiter, so they ignore
--             those that may not have reached them all
local function nextInLine(queue, offers, first, nowUs, hasRoom, stamp)
  -- Keep the order unless callers like the first one have run out of time, and it has used half of its own.
  local class = classOf(first[1])
  local record = class and readRecord(offers, class, nowUs)
  if not record then return first end
  local used = ((stamp or nowUs) - first[2]) / record.patienceUs
  if used < 0.5 then return first end
  -- Overload has to last. A shutdown, a cancelled batch or a stall ends many waits, but all at one moment.
  local keepsHappening = record.strikes >= OVERLOAD_STRIKES
    and record.lastUs - record.sinceUs >= record.patienceUs / 8
  -- A signal does not tell its deadline, so a waiter that has outlasted the others is more patient.
  if not keepsHappening or used > 1.25 or (hasRoom and not hasRoom()) then return first, record end

  -- The queue is overloaded: choose the newest waiter of the same class.
  local newest = redis.call('zrange', queue, '-100', '-1')
  for i = #newest, 1, -1 do
    local ticket = classOf(newest[i]) == class and redis.call('zscore', queue, newest[i])
    if ticket and (not stamp or stamp - ticket > QUORUM_SETTLE_US) then
      -- Callers that came together have the same time left, so nothing is gained by changing their order.
      if ticket - first[2] < record.patienceUs / 4 then return first end
      redis.call('zadd', queue, string.format('%.0f', first[2] - record.patienceUs), newest[i])
      return { newest[i], ticket }
    end
  end
  return first
end

-- Updates the strikes when a waiter that has used half of its time is served in FIFO order: two more if a
-- caller has given up since the last turn, and otherwise one less. So callers have to give up before more
-- than a third of the turns, since a few do so in any long queue.
local function countTurn(offers, record, nowUs)
  local change = record.isNew == '1' and 2 or -1
  if record.strikes == 0 then record.sinceUs = nowUs + 0 end
  record.strikes, record.isNew = math.max(0, math.min(record.strikes + change, 2 * OVERLOAD_STRIKES)), '0'
  writeRecord(offers, record)
end
