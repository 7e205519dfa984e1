-- server returns the id that Redis drew when it started, or '' if it does not tell. Another
-- id means a restart or a failover.
local function server()
	local info = redis.pcall('INFO', 'server')
	return type(info) == 'string' and string.match(info, 'run_id:(%x+)') or ''
end

