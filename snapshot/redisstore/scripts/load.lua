-- load: read a room and its checkpoint at one moment.
-- KEYS 1 room, 2 journal
-- Run alone, it ends its answer with what is to be read beside the room: the key of
-- its big checkpoint, and the last entry of its journal.
local r = redis.call('HMGET', KEYS[1], 'inc', 'epoch', 'nonce', 'holder', 'closed', 'data', 'blob', 'jbase', 'jlast', 'note', 'owed')
if not r[2] then return {'NOROOM'} end
local data, blob = r[6], r[7]
local base, last, entries = r[8] or '0', r[9] or r[8] or '0', {}
local lost = r[11] == '1' and last == '0' and not data and not blob and not r[5] -- owed, see claim
if apart(blob) then return {'APART'} end
if not alone then
	if blob then data = redis.call('GET', blob) end
	local count = tonumber(last) - tonumber(base)
	lost = lost or blob and not data or count > 0 and redis.call('LLEN', journal) ~= count
	if not lost then entries = short(count) end
end
if lost then return {'LOST', r[1], r[2], r[3], r[4], '0', '0', {}, '', false} end
local answer = {'OK', r[1], r[2], r[3], r[4], r[5] and '1' or '0', base, entries, r[10] or '', data}
if alone then answer[11], answer[12] = blob, last end
return answer
