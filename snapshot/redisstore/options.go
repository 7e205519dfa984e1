package redisstore

import (
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// ioTimeout is how long a server may be silent. It is a variable so that tests with real servers can raise it.
var ioTimeout = time.Second

// tune changes defaults of the client that don't suit a store. It would retry on its own and run a script several times
// for one error, ignore a context's deadline, send commands on connecting that Redis before 7.2 and many proxies answer
// with errors, and let its pool grow without a bound.
func tune(o *redis.UniversalOptions, poolSize int) *redis.UniversalOptions {
	o.MaxRetries = -1
	o.MinRetryBackoff = time.Millisecond // before a Cluster's redirection is followed
	o.MaxRetryBackoff = 8 * time.Millisecond
	o.DialerRetries = 1
	o.ContextTimeoutEnabled = true
	o.DialTimeout = ioTimeout
	o.ReadTimeout = ioTimeout
	o.WriteTimeout = ioTimeout
	o.PoolTimeout = ioTimeout
	o.PoolSize = poolSize
	o.MaxActiveConns = poolSize
	o.PipelinePoolSize = -1     // all calls share one pool, and its bound
	o.ReadBufferSize = 16 << 10 // what is larger passes them by
	o.WriteBufferSize = 16 << 10
	o.Protocol = 2
	o.DisableIdentity = true
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	o.ReadOnly, o.RouteByLatency, o.RouteRandomly = false, false, false // leases are read where they are written
	return o
}
