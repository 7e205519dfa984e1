-- read_reminders: return the earliest reminders, as take_due does, but change nothing
-- KEYS 1 when each is due, 2 their data, 3 their versions
-- ARGV 1 how many at most
local got = {}
for _, who in ipairs(redis.call('ZRANGE', KEYS[1], 0, ARGV[1] - 1)) do
	got[#got + 1] = who
	got[#got + 1] = string.format('%.0f', redis.call('ZSCORE', KEYS[1], who))
	got[#got + 1] = redis.call('HGET', KEYS[2], who) or ''
	got[#got + 1] = redis.call('HGET', KEYS[3], who) or '0'
end
return got
