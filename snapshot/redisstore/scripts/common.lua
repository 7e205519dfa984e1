-- Ahead of the scripts on rooms. KEYS 1 is the room. Beside it are its journal and
-- its big checkpoints; scripts declare what they know of. A Cluster that moves a slot
-- moves key by key, so that a room and what is beside it may be on two nodes: a script
-- that would need a key of the other node answers APART before it writes. The
-- caller then runs it with the room alone, and sees to what is beside it.
local journal = KEYS[1] .. ':journal'
local alone = #KEYS == 1

-- apart reports whether one of the keys that the room names is not here.
local function apart(...)
	local names = {}
	for _, name in ipairs({...}) do
		if name then names[#names + 1] = name end
	end
	return not alone and #names > 0 and redis.call('EXISTS', unpack(names)) < #names
end

-- whole reports whether the journal is here with as many entries as the room says.
local function whole(base, last)
	return last == base or redis.pcall('LLEN', journal) == last - base
end

-- short returns the entries of the journal, or their number if they take more than
-- about a MiB: the caller then reads them in pages, between which Redis serves others.
local function short(count)
	local entries, bytes = {}, 0
	for from = 0, count - 1, 32 do
		if bytes > 1048576 then return count end
		for _, entry in ipairs(redis.call('LRANGE', journal, from, from + 31)) do
			entries[#entries + 1], bytes = entry, bytes + #entry
		end
	end
	return entries
end

-- drop removes a key, if it is here.
local function drop(key)
	if key then redis.pcall('UNLINK', key) end
end

