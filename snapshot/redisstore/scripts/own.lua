-- own: record the store's owner, and give the record that was there.
-- KEYS 1 the record
-- ARGV 1 the new record, 2 "1" if the old one must be as expected, 3 what is expected
local was = redis.call('GET', KEYS[1]) or ''
if ARGV[2] == '1' and was ~= ARGV[3] then return was end
-- The deletion comes first: a Redis without memory refuses a script's first write, but no deletion.
redis.call('DEL', KEYS[1])
redis.call('SET', KEYS[1], ARGV[1])
return was
