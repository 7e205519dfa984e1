-- save: store a checkpoint under a claim, in the room's hash or as a pointer to
-- the value that was set just before beside it. The one that stood before is
-- kept as pdata or pblob.
-- KEYS 1 room, 2 journal, 3 big checkpoint
-- ARGV 1 epoch, 2 nonce, 3 seq, 4 length, 5 journal entry that it covers, 6 data, or
--      empty for a big one, 7 key of a big one
-- Answers with the word's number.
local OK, MISSING, FENCED, NOBLOB, APART = 1, 2, 3, 4, 5
local r = redis.call('HMGET', KEYS[1], 'epoch', 'nonce', 'seq', 'closed', 'blob', 'jbase', 'jlast', 'data', 'pblob')
local blob, current, previous = ARGV[7], r[5], r[9]

-- A refused blob goes, unless a late repetition brings one that stands: the
-- room may have been claimed anew and still point to it.
local function refuse(word)
	if blob ~= current and blob ~= previous then drop(blob) end
	return word
end

if not r[1] or tonumber(r[1]) < tonumber(ARGV[1]) then return refuse(MISSING) end
if r[1] ~= ARGV[1] or r[2] ~= ARGV[2] or r[4] then return refuse(FENCED) end
if tonumber(ARGV[3]) <= tonumber(r[3]) then return refuse(OK) end

if blob and redis.call('EXISTS', blob) == 0 then return NOBLOB end
local base, last = tonumber(r[6] or '0'), tonumber(r[7] or r[6] or '0')
local covered = tonumber(ARGV[5])
if apart(current, previous) then return APART end
if alone and covered > base and covered < last and not whole(base, last) then return APART end
-- One write for all, so that a Redis out of memory refuses all or nothing.
local set, gone = {'seq', ARGV[3], 'len', ARGV[4]}, {}
local function put(field, value)
	if value then
		set[#set + 1] = field
		set[#set + 1] = value
	else
		gone[#gone + 1] = field
	end
end
put('blob', blob)
put('data', not blob and ARGV[6])
put('pblob', current)
put('pdata', not current and r[8])
redis.call('HSET', KEYS[1], unpack(set))
-- From one small checkpoint to the next, none of those fields exists.
if blob or current or previous or not r[8] then redis.call('HDEL', KEYS[1], unpack(gone)) end
if blob then redis.call('PERSIST', blob) end
if previous ~= current and previous ~= blob then drop(previous) end
-- What the checkpoint covers leaves the journal, entries that never came too.
if covered > base then
	redis.call('HSET', KEYS[1], 'jbase', ARGV[5])
	if covered >= last then
		redis.call('HSET', KEYS[1], 'jlast', ARGV[5])
		drop(journal)
	else
		redis.call('LTRIM', journal, string.format('%.0f', covered - base), -1)
	end
end
return OK
