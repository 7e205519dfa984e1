-- add_room: store a room of a backup, unless it is here with state, in that epoch or a later one.
-- KEYS 1 room, 2 journal
-- ARGV 1 epoch, 2 milliseconds to keep it, or 0, 3 number of the next arguments that are fields and values,
--      and after those its journal entries
local r = redis.call('HMGET', KEYS[1], 'epoch', 'owed', 'closed', 'len', 'jlast', 'blob', 'pblob')
local stateless = r[2] == '1' and not r[3] and not r[4] and (r[5] or '0') == '0'
if r[1] and tonumber(r[1]) >= tonumber(ARGV[1]) and not stateless then return 'EXISTS' end
local last = 3 + tonumber(ARGV[3])
if r[1] then
	redis.call('HSET', KEYS[1], 'seq', '0') -- a Redis without memory refuses a script's first write, but no deletion
	for _, key in ipairs({KEYS[1], journal, r[6] or journal, r[7] or journal}) do drop(key) end
end
redis.call('HSET', KEYS[1], unpack(ARGV, 4, last))
if last < #ARGV then drop(journal) end
for i = last + 1, #ARGV, 1000 do
	redis.call('RPUSH', journal, unpack(ARGV, i, math.min(i + 999, #ARGV)))
end
if ARGV[2] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 'OK'
