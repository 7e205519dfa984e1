-- take_due: put reminders off that are due, and return them
-- KEYS 1 when each is due, 2 their data, 3 their versions
-- ARGV 1 now, 2 until when they are put off, both in milliseconds, 3 how many at most
-- The answer is a list of room@incarnation, new due time, data and version, in turn.
redis.call('PERSIST', KEYS[1]) -- older builds let it expire, with the alarms in it
local got = {}
for _, who in ipairs(redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', 0, ARGV[3])) do
	redis.call('ZADD', KEYS[1], ARGV[2], who)
	got[#got + 1] = who
	got[#got + 1] = ARGV[2]
	got[#got + 1] = redis.call('HGET', KEYS[2], who) or ''
	got[#got + 1] = redis.call('HGET', KEYS[3], who) or '0'
end
return got
