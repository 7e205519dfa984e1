-- mark_replicas: make a write that a WAIT on the same connection can wait for. Replicas
-- receive it after all earlier writes, whichever connection has made those.
-- KEYS 1 any key
-- The deletion comes first: a Redis without memory refuses a script's first write, but no deletion.
redis.call('DEL', KEYS[1])
redis.call('SET', KEYS[1], '', 'PX', 1000)
return server()
