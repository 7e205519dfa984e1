-- drop_reminder: remove a reminder, unless it has been written since it was read; its version stays
-- KEYS and ARGV as for remind
local who = ARGV[1]
local due, version = redis.call('ZSCORE', KEYS[1], who), redis.call('HGET', KEYS[3], who) or '0'
if due and tonumber(due) == tonumber(ARGV[2]) and version == ARGV[5] then
	redis.call('ZREM', KEYS[1], who)
	redis.call('HDEL', KEYS[2], who)
end
return 'OK'
