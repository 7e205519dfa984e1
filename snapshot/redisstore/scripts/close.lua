-- close: leave a tombstone, which keeps incarnation, epoch and nonce for a time.
-- KEYS 1 room, 2 journal
-- ARGV 1 epoch, 2 nonce, 3 milliseconds to keep the tombstone
local r = redis.call('HMGET', KEYS[1], 'epoch', 'nonce', 'closed', 'blob', 'pblob', 'jbase', 'jlast')
if not r[1] or tonumber(r[1]) < tonumber(ARGV[1]) then return 'MISSING' end
if r[1] ~= ARGV[1] or r[2] ~= ARGV[2] then return 'FENCED' end
if r[3] then return 'OK' end
if apart(r[4], r[5]) then return 'APART' end
if alone and not whole(tonumber(r[6] or '0'), tonumber(r[7] or r[6] or '0')) then return 'APART' end
-- The deletion comes first: a Redis without memory refuses a script's first write, but no
-- deletion, and closing rooms is how it gets memory back.
redis.call('HDEL', KEYS[1], 'data', 'blob', 'pdata', 'pblob', 'len', 'jbase', 'jlast', 'note', 'noted')
redis.call('HSET', KEYS[1], 'closed', '1')
redis.call('PEXPIRE', KEYS[1], ARGV[3])
drop(journal)
drop(r[4])
drop(r[5])
return 'OK'
