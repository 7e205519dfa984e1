-- list_receipts: name the batches of receipts that have not expired
-- KEYS 1 the room's batches, by EXPIRES:ID
local t = redis.call('TIME')
local now = tonumber(t[1]) * 1000 + math.floor(tonumber(t[2]) / 1000)
local names = {}
for _, name in ipairs(redis.call('HKEYS', KEYS[1])) do
	if tonumber(string.match(name, '^%d+')) > now then names[#names + 1] = name end
end
return names
