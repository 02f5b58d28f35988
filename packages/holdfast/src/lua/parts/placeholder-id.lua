-- Makes the holderId of a lock that nobody holds but that stays taken for a while: the last holder's ID with "nobody" and the token instead of the secret
-- part, and 0 instead of the ttl. For every version of the library it looks like a lease that ends.
local function nobody(holder, token)
  local secret = 'hf1-nobody' .. string.sub('000000000000000' .. token, -16)
  return (string.gsub(holder, '^[^.]+', secret .. '0'))
end
