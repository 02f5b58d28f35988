-- Reads the setting of limit-rule.lua in a semaphore's key (leave.lua).
local function readSetting(key)
  local limit, given, passed, setAt, version, unversioned =
    unpack(redis.call('zmscore', key, '#limit', '#given', '#passed', '#set', '#version', '#unversioned'))
  return {
    limit = tonumber(limit), given = tonumber(given), passed = setAt and tonumber(passed) or nil,
    setAtUs = setAt and -setAt or nil, version = version and -version or nil, unversioned = tonumber(unversioned),
  }
end
