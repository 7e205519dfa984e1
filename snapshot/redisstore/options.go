package redisstore

import (
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// ioTimeout is how long a server may take to respond. It is a variable so that tests with real servers can raise it.
var ioTimeout = time.Second

// tune overrides client defaults that do not suit a store. By default the client retries, which can run a script
// several times; ignores context deadlines; sends commands on connect that Redis before 7.2 and many proxies reject;
// and does not limit its pool.
func tune(o *redis.UniversalOptions, poolSize int, timeout time.Duration) *redis.UniversalOptions {
	o.MaxRetries = -1
	o.MinRetryBackoff = time.Millisecond // delay before following a Cluster redirect
	o.MaxRetryBackoff = 8 * time.Millisecond
	o.DialerRetries = 1
	o.ContextTimeoutEnabled = true
	o.DialTimeout = ioTimeout
	o.ReadTimeout = timeout
	o.WriteTimeout = timeout
	o.PoolTimeout = timeout
	o.Dialer = dialPatiently(o.Dialer, timeout)
	o.PoolSize = poolSize
	o.MaxActiveConns = poolSize
	o.PipelinePoolSize = -1     // all calls share one pool and its limit
	o.ReadBufferSize = 16 << 10 // larger values bypass the buffers
	o.WriteBufferSize = 16 << 10
	o.Protocol = 2
	o.DisableIdentity = true
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	o.ReadOnly, o.RouteByLatency, o.RouteRandomly = false, false, false // read leases only from the primary
	return o
}
