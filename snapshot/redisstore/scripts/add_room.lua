-- add_room: store a room of a backup, unless the room has changed since it was read.
-- KEYS 1 room, 2 journal
-- ARGV as it was read: 1 epoch, or 0, 2 highest number of a save, 3 last journal entry, 4 "1" if it was closed;
--      5 milliseconds to keep it, or 0, 6 number of the next arguments that are fields and values,
--      and after those its journal entries
local r = redis.call('HMGET', KEYS[1], 'epoch', 'seq', 'jlast', 'closed', 'blob', 'pblob', 'jbase')
if (r[1] or '0') ~= ARGV[1] or tonumber(r[2] or '0') > tonumber(ARGV[2]) or tonumber(r[3] or r[7] or '0') > tonumber(ARGV[3])
	or r[4] and ARGV[4] ~= '1' then
	return 'CHANGED'
end
local last = 6 + tonumber(ARGV[6])
if r[1] then
	redis.call('HSET', KEYS[1], 'seq', '0') -- a Redis without memory refuses a script's first write, but no deletion
	for _, key in ipairs({KEYS[1], journal, r[5] or journal, r[6] or journal}) do drop(key) end
end
redis.call('HSET', KEYS[1], unpack(ARGV, 7, last))
if last < #ARGV then drop(journal) end
for i = last + 1, #ARGV, 1000 do
	redis.call('RPUSH', journal, unpack(ARGV, i, math.min(i + 999, #ARGV)))
end
if ARGV[5] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[5]) end
return 'OK'
