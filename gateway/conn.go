package gateway

import (
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/wire"
)

// conn is a client's connection: its socket, its memberships, and who the client is. They share one allocation, because there
// may be hundreds of thousands. It implements routing.Player.
type conn struct {
	routing.Client
	g *Gateway // static

	mu      sync.Mutex
	state   connState     // guarded by mu
	greeted atomic.Uint32 // time of the hello, in seconds since Gateway.start plus 1, or 0
	index   int32         // in connTable.open; guarded by connTable.mu

	// Owned by the reader, and static once greeted is set.
	id    *Identity
	agent unique.Handle[string] // the client's user agent, from its hello

	joins ratelimit.Bucket          // joins and resumes; owned by the reader
	extra atomic.Pointer[connExtra] // allocated on first use
}

type connState uint8

const (
	connNew     connState = iota
	connPlaying           // it has a place in Config.Gate
	connClosed
)

// connExtra holds the fields that few connections need, to keep conn small.
type connExtra struct {
	refused atomic.Uint32 // a lastRefusal; 0 if the last join or resume succeeded

	// See admission_share.go.
	stage     ratelimit.Stage // after the hello; guarded by conn.mu
	probation *time.Timer     // nil if the hello got a place; owned by the reader

	// Owned by the reader.
	lists     ratelimit.Bucket
	errors    ratelimit.Bucket // errors that the client can trigger at will
	badTokens uint8            // invalid resume tokens
	settings  *sentSettings    // nil unless settings await their join
}

// ensureExtra returns the connection's connExtra, allocating it if necessary.
func (c *conn) ensureExtra() *connExtra {
	if c.extra.Load() == nil {
		c.extra.CompareAndSwap(nil, new(connExtra))
	}
	return c.extra.Load()
}

// anonymous is the identity of an unauthenticated connection.
var anonymous Identity

// Opened implements socket.Handler.
func (c *conn) Opened() bool {
	added := c.g.conns.add(c)
	if !added {
		c.g.addresses.RemoveWebSocket(c.Addr(), ratelimit.Arriving)
	}
	return added
}

// Ponged implements socket.Handler.
func (c *conn) Ponged() bool { return c.g.router.Ponged(&c.Client) }

// Size of a client's buffer, per room, for inputs that are not durable yet. A client that does not pace itself
// resends the whole buffer in one burst when it reconnects.
const (
	keptInputs = 1024
	keptBytes  = 1 << 20
)

// FloodGrace implements socket.Handler. It is long enough to read the input buffer of each of the client's rooms twice,
// because the client keeps playing meanwhile.
func (c *conn) FloodGrace() time.Duration {
	l := &c.g.limits
	backlog := max(keptInputs*time.Second/time.Duration(l.Frames), keptBytes*time.Second/time.Duration(l.Bytes))
	return l.FloodAfter + 2*backlog*time.Duration(c.RoomCount())
}

// Ending implements socket.Handler. It ends the connection's watches, requests and sessions.
func (c *conn) Ending(err error) {
	if !c.AwaitsHello() {
		c.Note(history.Disconnected, "", 0, c.WhyEnded(err))
	}
	c.mu.Lock()
	if c.state == connPlaying {
		c.g.cfg.Gate.Leave(c.player())
	}
	c.state = connClosed
	c.mu.Unlock()
	c.g.lobby.QuitAll(c)
	c.Detach()
}

// Closed implements socket.Handler.
func (c *conn) Closed() {
	c.g.conns.remove(c)
	c.g.router.Forget(&c.Client)
	c.leaveAddress()
}

// Identity implements routing.Player.
func (c *conn) Identity() (user string, claims []byte) { return c.id.User, c.id.Claims }

// MayBeIn implements routing.Player.
func (c *conn) MayBeIn(room wire.RoomID) bool { return c.id.mayBeIn(room.Kind(), room.Name()) == nil }
