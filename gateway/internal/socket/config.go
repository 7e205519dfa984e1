package socket

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a Server.
type Config struct {
	Owner Owner
	TLS   *tls.Config // nil if clients connect without TLS

	// These four are as in gateway.Config.
	Proxies              []netip.Prefix
	ClientIPHeader       string
	ProxyProtocol        bool
	RequireProxyProtocol bool

	Limits    Limits
	Addresses *ratelimit.Addresses // the Server counts the connections that are not WebSockets, and the Owner the others

	Start    time.Time // connections' times count from it
	Group    *rungroup.Group
	Metrics  *metrics.Set
	Log      zerolog.Logger
	Sampled  zerolog.Logger // for events that clients can trigger
	SetupLog zerolog.Logger // for Warnings
	Alarms   *timer.Clock   // may be nil
	Batcher  *sys.Batcher   // may be nil
}

// Limits holds those of gateway.Limits that apply to sockets, and the timeouts of the HTTP server. None has a default.
type Limits struct {
	HTTP, AddressConnections, Accepts     int
	Frames, Bytes, Controls, Reads        int
	OutboxBytes, OutboxFrames, SendBuffer int

	FloodAfter, WriteStall         time.Duration
	HelloWithin, Heartbeat, Linger time.Duration

	HeaderWithin time.Duration // from the accept until the request's header has arrived
	HTTPIdle     time.Duration // for which an HTTP connection may make no progress
}

// QuietAfter is the idle time after which a client is pinged. Clients that ping every half heartbeat never reach it.
func (l *Limits) QuietAfter() time.Duration { return l.Heartbeat * 3 / 4 }

// MaxMessage is the maximum size of a client's message: an input with its frame header.
const MaxMessage = wire.MaxInput

// Owner decides who may connect. Its methods are called concurrently.
type Owner interface {
	// ServeHTTP handles a request of the HTTP server. It passes a WebSocket handshake to Server.Upgrade.
	http.Handler
	// Admit checks a handshake and reserves a slot for its connection, without blocking. It returns the token in the
	// handshake, if any.
	Admit(r *http.Request, from netip.Addr) (token []byte, no *Rejection)
	// AwaitSlot completes Admit after a Rejection with MayWait.
	AwaitSlot(ctx context.Context, from netip.Addr) *Rejection
	// Release frees the slot of a handshake that has failed.
	Release(from netip.Addr)
	// Connections returns the number of slots in use.
	Connections() int
	// NewConn returns a Conn that has nothing but its Handler. So the Owner's own state can share its allocation.
	NewConn() *Conn
}
