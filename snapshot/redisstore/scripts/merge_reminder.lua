-- merge_reminder: precedes remind, for a reminder that comes from the other layout
-- Versions decide only if they differ and both are known. Otherwise stored data stays as it is, and the earlier time wins.
local ARGV = {unpack(ARGV)}
local known = redis.call('HGET', KEYS[3], ARGV[1]) or '0'
if known == ARGV[5] or known == '0' or ARGV[5] == '0' then
	if redis.call('HEXISTS', KEYS[2], ARGV[1]) == 1 then return 'OK' end
	local due = redis.call('ZSCORE', KEYS[1], ARGV[1])
	if due and tonumber(due) < tonumber(ARGV[2]) then ARGV[2] = due end
	if ARGV[5] == '0' then ARGV[5] = known end
end

