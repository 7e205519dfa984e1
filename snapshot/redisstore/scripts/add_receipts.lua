-- add_receipts: store a batch of receipts, and delete those that have expired
-- KEYS 1 the room's batches, by EXPIRES:ID
-- ARGV 1 when it expires in milliseconds, 2 its ID, 3 its data
local t = redis.call('TIME')
local now = tonumber(t[1]) * 1000 + math.floor(tonumber(t[2]) / 1000)
local last = tonumber(ARGV[1])
for _, name in ipairs(redis.call('HKEYS', KEYS[1])) do
	local expires = tonumber(string.match(name, '^%d+'))
	if expires <= now then redis.call('HDEL', KEYS[1], name) end
	last = math.max(last, expires)
end
redis.call('HSET', KEYS[1], ARGV[1] .. ':' .. ARGV[2], ARGV[3])
redis.call('PEXPIREAT', KEYS[1], string.format('%.0f', last))
return 'OK'
