package gateway

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
)

// timeouts holds the deadlines that are not among the Limits. Only tests change them: on real sockets they must not
// expire because the machine is slow.
type timeouts struct {
	header, httpIdle time.Duration
	redial           time.Duration
	pathCheck        time.Duration
	vacate           time.Duration
}

var defaultTimeouts = timeouts{
	header: headerTimeout, httpIdle: httpIdleTimeout, redial: redialTimeout, pathCheck: socket.PathCheckTimeout,
	vacate: vacateTimeout,
}

const (
	headerTimeout   = 3 * time.Second // for the TLS handshake and the headers; then the connection is closed
	httpIdleTimeout = 30 * time.Second
	redialTimeout   = 300 * time.Millisecond
)
