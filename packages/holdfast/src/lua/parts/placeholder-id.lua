-- Returns the holderId for a lock that is released but still reserved: the last holder's ID with "nobody" and
-- the token instead of the secret part, and 0 instead of the ttl. Every version of the library treats it as
-- an ordinary lease that expires. For example: 'hf1-nobody17672256000000000.<clientId>'.
local function placeholderId(holder, token)
  local secret = 'hf1-nobody' .. string.sub('000000000000000' .. token, -16)
  return (string.gsub(holder, '^[^.]+', secret .. '0'))
end
