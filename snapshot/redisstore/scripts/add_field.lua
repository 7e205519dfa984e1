-- add_field: set a field of a hash unless it is there, and keep the hash for at least some time.
-- KEYS 1 the hash, 2 for a reminder: when each is due
-- ARGV 1 field, 2 value, if any, 3 milliseconds, 4 for a reminder: its time, which replaces a later one
if KEYS[2] and redis.call('ZADD', KEYS[2], 'LT', ARGV[4], ARGV[1]) == 0 then return 'EXISTS' end
if ARGV[2] == '' then return 'OK' end
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 0 then return 'EXISTS' end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[3]) then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 'OK'
