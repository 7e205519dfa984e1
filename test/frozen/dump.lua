-- Returns the commands that rebuild this database, in Redis's protocol, with the time that each key has left to live.
-- Unlike a snapshot, they suit every version of Redis and every date.
local out = {}
local function emit(...)
  out[#out + 1] = '*' .. select('#', ...) .. '\r\n'
  for _, arg in ipairs({ ... }) do out[#out + 1] = '$' .. #arg .. '\r\n' .. arg .. '\r\n' end
end

local keys = redis.call('KEYS', '*')
table.sort(keys)
for _, key in ipairs(keys) do
  local kind = redis.call('TYPE', key).ok
  if kind == 'string' then
    emit('SET', key, redis.call('GET', key))
  elseif kind == 'list' then
    for _, value in ipairs(redis.call('LRANGE', key, 0, -1)) do emit('RPUSH', key, value) end
  elseif kind == 'hash' then
    local all = redis.call('HGETALL', key)
    for i = 1, #all, 2 do emit('HSET', key, all[i], all[i + 1]) end
  elseif kind == 'zset' then
    local all = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
    for i = 1, #all, 2 do emit('ZADD', key, all[i + 1], all[i]) end
  else
    return redis.error_reply(key .. ' is a ' .. kind)
  end
  local ttl = redis.call('PTTL', key)
  if ttl >= 0 then emit('PEXPIRE', key, string.format('%d', ttl)) end
end
return table.concat(out)
