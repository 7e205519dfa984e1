package gateway

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/wire"
)

// Directory locates rooms. Its methods may be called concurrently; those without a context must not block. If it
// also has the method PerUser of [directory.Resolver], a join without a name leads to the user's room of such a kind.
type Directory interface {
	// Resolve returns a room's location, activating the room if necessary. Errors wrap a *wire.Error.
	Resolve(ctx context.Context, req directory.Request) (directory.Location, error)
	// Learn records a location that the room's host has confirmed.
	Learn(at directory.Location)
	// Forget invalidates a room's cached location at this epoch.
	Forget(room wire.RoomID, epoch wire.Epoch)
	// Suspect checks whether a node has crashed, and returns true if that is proven.
	Suspect(ctx context.Context, node directory.NodeID) bool
	// List queries the hosts for open rooms. The result states how complete it is.
	List(ctx context.Context, q directory.Query) (directory.Listing, error)
	// Up reports whether the cluster considers the node alive.
	Up(node directory.NodeID) bool
	// Restarting returns the deadline of a node's handover, or the zero time if none is in progress.
	Restarting(node directory.NodeID) time.Time
}

// Config configures a gateway.
type Config struct {
	Name      string // sent to clients in the welcome frame
	Mesh      *link.Mesh
	Directory Directory

	// TLS configures the listener. If nil, clients connect without TLS.
	TLS *tls.Config

	// Cluster and Keys sign resume tokens, and must be the same on all gateways of a cluster. The first key signs and
	// all keys verify, so keys can be rotated one gateway at a time. Without keys, the gateway generates one, and only
	// this process accepts its tokens.
	Cluster string
	Keys    [][]byte
	// OwnKey is the result of Gateway.OwnKey in the process before a restart in place, or nil.
	OwnKey []byte

	// Origins lists the allowed web origins as scheme://host[:port]. The origin null matches local files and sandboxed
	// frames. A host such as *.game.example matches all subdomains. The gateway's own host and clients that send no
	// origin are always allowed.
	Origins []string
	// LocalPages enables development mode. It allows all loopback origins and passes handshakes below /dev/ to Static.
	// It rejects requests unless their Host is localhost, an IP address or a host in Origins.
	LocalPages bool
	// Authenticate verifies a client's token and returns its identity. It must honor ctx, and its errors must not
	// contain the token. If nil, all clients connect anonymously.
	Authenticate func(ctx context.Context, token []byte) (Identity, error)
	// Guests admits clients without a token as guests, and implies HashAddresses. A client that sends no guest token
	// either becomes a temporary guest, unless Authenticate accepts its empty token. If Authenticate is nil, tokens
	// other than tickets are rejected.
	Guests bool
	// Sessions rejects the guest tokens that a sign-in or a sign-out has ended. If nil, only plain guests are admitted.
	Sessions *signin.Checker
	// HashAddresses passes a keyed hash of each client's address to rooms.
	HashAddresses bool
	// Proxies lists the addresses whose X-Forwarded-For or Forwarded header is trusted.
	Proxies []netip.Prefix
	// ClientIPHeader names the header in which Proxies send the client's address, in place of those two.
	ClientIPHeader string
	// ProxyProtocol accepts a PROXY protocol header, version 1 or 2, from Proxies. A connection without one is either
	// the proxy's own or names its client in HTTP headers.
	ProxyProtocol bool
	// RequireProxyProtocol implies ProxyProtocol, and closes connections from Proxies that have no such header.
	RequireProxyProtocol bool
	// Static serves requests that are not WebSocket handshakes. If it returns 404 for a health check (/healthz, /readyz
	// or /), the gateway responds instead. A request's RemoteAddr and URL.Scheme are the client's, as far as Proxies
	// report them; the port is 0. A transfer may take any time while it makes progress.
	Static http.Handler
	// Ready reports, for health checks, whether the rest of the process is ready for players. It must not block. If
	// nil, the process is always ready.
	Ready func() bool

	// Banned returns the error for a banned user or address hash, with code wire.CloseBanned. Closed returns the error
	// for a join to a kind that is closed for maintenance. Both return nil to allow the client, must not block, and may
	// be nil.
	Banned func(user string) *wire.Error
	Closed func(kind string) *wire.Error

	// Versions returns the current policy for clients' versions. It must not block, and may be nil.
	Versions func() clientversion.Policy

	// Pressure returns the load shedding level, which rises as memory or file descriptors run short. It may be nil.
	Pressure func() pressure.Level
	// Gate limits new players while the cluster's CPUs are busy. It may be nil.
	Gate *overload.Gate

	History *history.Log // records player events; may be nil

	Limits  Limits
	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
	Alarms  *timer.Clock          // for periodic work; must outlive the gateway; nil uses Go's timers
	Batcher *sys.Batcher          // batches socket I/O; nil makes one system call per socket

	timeouts timeouts // zero means defaultTimeouts
}
