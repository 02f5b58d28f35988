-- Describes the rivals of the attempt with this `stamp`: the others whose votes are so new that they may still
-- be rolled back. store/quorum/ties.ts compares what the nodes say. `others` and `values` come from `freeFor`.
-- Returns a checksum of their holderIds and, if `withSlots`, their tokens and slots, such as '17:0,1 19:4'.
-- Both are nil if there is no rival.
local function describeRivals(others, values, stamp, withSlots)
  local since, checksum, rivals, slotsByValue = stamp - ATTEMPT_US, nil, {}, {}
  for _, other in ipairs(others) do
    if tonumber(other[OTHER_TOKEN]) > since then
      -- These characters of a holderId are random, even with an `identifier`.
      local a, b, c = string.byte(other[OTHER_HOLDER], 21, 23)
      checksum = (checksum or 0) + 16384 * (a or 0) + 128 * (b or 0) + (c or 0)
      if withSlots then rivals[#rivals + 1], slotsByValue[other[OTHER_VALUE]] = other, {} end
    end
  end
  if #rivals == 0 then return checksum end
  for i, value in ipairs(values) do
    local slots = slotsByValue[value]
    if slots then slots[#slots + 1] = i - 1 end
  end
  for i, rival in ipairs(rivals) do
    rivals[i] = rival[OTHER_TOKEN] .. ':' .. table.concat(slotsByValue[rival[OTHER_VALUE]], ',')
  end
  return checksum, table.concat(rivals, ' ')
end
