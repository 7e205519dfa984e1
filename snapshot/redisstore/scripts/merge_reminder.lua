-- merge_reminder: precedes remind, for a reminder that comes from the other layout
-- Versions decide only if they differ and both are known. Otherwise stored data stays as it is, and the earlier time wins.
local ARGV = {unpack(ARGV)}
local known = redis.call('HGET', KEYS[3], ARGV[1]) or '0'
if known == ARGV[5] or known == '0' or ARGV[5] == '0' then
	local due = redis.call('ZSCORE', KEYS[1], ARGV[1])
	-- The time always changes, so that a host that is moving this copy the other way does not drop it.
	if due then due = string.format('%.0f', math.max(1, tonumber(due) - 1)) end
	if redis.call('HEXISTS', KEYS[2], ARGV[1]) == 1 then
		redis.call('ZADD', KEYS[1], due or ARGV[2], ARGV[1])
		return 'OK'
	end
	if due and tonumber(due) < tonumber(ARGV[2]) then ARGV[2] = due end
	if ARGV[5] == '0' then ARGV[5] = known end
end

