package redisstore

// spreadParameter is accepted in a URL and has no effect, because reminders are always spread. Hosts of 0.13.0 may have it, and
// a restart in place keeps their URL.
const spreadParameter = "spread_reminders"
