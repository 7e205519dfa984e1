// Package client is the Go client for Limpet, for use in bots, tools and tests. A [Client] keeps a connection to one of
// the cluster's gateways. It reconnects automatically and resumes its room memberships, buffers inputs until they are
// durable, and verifies the order and count of the messages that it receives.
//
//	c, err := client.Dial(ctx, client.Config{URLs: []string{"ws://localhost:8080"}})
//	...
//	defer c.Close()
//	room, err := c.Join(ctx, wire.ModeJoinOrCreate, "chat", "lobby", nil)
//	...
//	room.Send([]byte("hello"))
//
// Messages and other events are delivered to Config.OnEvent. [Room.Request] makes an RPC. [Room.Sees] and [Room.Await]
// decode a room's shared state into the game's own type:
//
//	var table cards.Table
//	err := room.Await(ctx, &table, func() bool { return table.Turn == me })
//
// If the connection goes silent for a few round trips, the client opens a second one, and keeps the one that answers.
// Config.OnStatus reports that.
//
// A Client runs two goroutines, and up to two more while it replaces a connection. Close stops them.
package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/wire"
)

// ErrClosed is returned by calls that Close interrupted, and by calls after Close.
var ErrClosed = errors.New("client is closed")

// Config configures a Client. Only URLs is required.
type Config struct {
	// URLs are the gateways' ws:// or wss:// URLs, with or without a path. The client starts with a random one, and
	// tries the next after each failure.
	URLs  []string
	Token []byte // authentication token, at most wire.MaxToken bytes
	// NewToken, if set, is called before each connection attempt, and its result replaces Token. Use it for tokens that
	// may expire before the client reconnects. An error fails the attempt. NewToken must return when ctx is done, at
	// most 15 s after the attempt started. While a connection is being replaced, it may run concurrently with OnEvent.
	NewToken func(ctx context.Context) ([]byte, error)
	// Guest is NewGuest, or a token that Client.Guest has returned. Without a Token, the client then has a lasting
	// identity on gateways that admit guests; with one, it proves the guest ID to rooms. A client with neither is a guest
	// only until it is closed.
	Guest string
	Agent string // identifies this program to the gateway; at most 255 bytes; default "limpet-go/VERSION"
	// Version is the version of the game that this program belongs to, such as "1.4.0". If it is below the game's
	// minimum, Dial fails or the client stops with wire.CloseOutdated. The version "tool" is never outdated.
	Version string
	// OnUpdate is called when the game has a newer version than Version, possibly before Dial returns. The rules of
	// OnEvent apply.
	OnUpdate func(version string)
	// Instance identifies the sender of inputs. If it is zero, the client picks one at random. Two Clients must not use
	// the same Instance at the same time.
	Instance wire.Instance
	// Reclaim makes Join and Find take a seat that a room holds for this user, if there is one, instead of a new seat.
	// A restarted program thus continues as the same member. It needs a lasting identity: a token or Guest.
	Reclaim bool

	// OnEvent is called for every event of every room, one at a time and in order. The connection is not read during
	// the call, so OnEvent must not block or call Close, Join, Find, Leave, StepAway, Request, Settle, Ready, Await, List, Browse
	// or Watch. It may call Send, SendLatest and Sees. The event and the data it refers to are valid only during the
	// call.
	OnEvent func(*Room, Event)
	// OnStatus is called when a joined room's connection comes into doubt, is lost or is back, when the room pauses or
	// goes on, and before Left. It is called in order with OnEvent, and has its rules.
	OnStatus func(*Room, Status)
	// OnThrottled is called when a room's inputs start to fall behind, because they exceed the gateway's rate limit, and
	// then every 10 s at most. Nothing is sent during the call, which may be concurrent with OnEvent, and has its rules.
	OnThrottled func(*Room)

	// MaxInputs and MaxInputBytes limit the inputs that the client buffers per room until they are durable. If either
	// is exceeded, the oldest inputs are discarded; see GaveUp. The defaults are 1024 inputs and 1 MiB.
	MaxInputs     int
	MaxInputBytes int

	// TLS configures wss connections. If it has no session cache, the client adds one.
	TLS        *tls.Config
	NetDial    func(ctx context.Context, network, addr string) (net.Conn, error)
	ReadBuffer int // size in bytes; the default, 1024, fits most game frames
}

func (c Config) checked() (Config, error) {
	if len(c.URLs) == 0 {
		return c, errors.New("no gateway URL")
	}
	for _, s := range c.URLs {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "ws" && u.Scheme != "wss" || u.Host == "" {
			return c, fmt.Errorf("gateway %q: want ws://HOST:PORT or wss://HOST:PORT", s)
		}
	}
	if err := checkToken(c.Token); err != nil {
		return c, err
	}
	if c.TLS == nil {
		c.TLS = &tls.Config{}
	}
	if c.TLS.ClientSessionCache == nil { // session resumption makes reconnects cheaper for the gateway
		c.TLS = c.TLS.Clone()
		c.TLS.ClientSessionCache = tls.NewLRUClientSessionCache(len(c.URLs))
	}
	if c.Agent == "" {
		c.Agent = "limpet-go/" + version.Limpet
	}
	if c.Version != "" {
		if err := clientversion.Check(c.Version); err != nil {
			return c, err
		}
		c.Agent = clientversion.Agent(c.Agent, c.Version)
	}
	if c.Instance == (wire.Instance{}) {
		rand.Read(c.Instance[:])
	}
	if c.OnEvent == nil {
		c.OnEvent = func(*Room, Event) {}
	}
	if c.MaxInputs <= 0 {
		c.MaxInputs = 1024
	}
	if c.MaxInputBytes <= 0 {
		c.MaxInputBytes = 1 << 20
	}
	if c.NetDial == nil {
		c.NetDial = (&net.Dialer{}).DialContext
	}
	if c.ReadBuffer <= 0 {
		c.ReadBuffer = 1024
	}
	return c, nil
}

func checkToken(token []byte) error {
	if len(token) > wire.MaxToken {
		return fmt.Errorf("token of %d bytes: want at most %d", len(token), wire.MaxToken)
	}
	return nil
}

// token returns the token for the next hello.
func (c *Config) token(ctx context.Context) ([]byte, error) {
	if c.NewToken == nil {
		return c.Token, nil
	}
	token, err := c.NewToken(ctx)
	if err == nil {
		err = checkToken(token)
	}
	if err != nil {
		return nil, fmt.Errorf("get token: %w", err)
	}
	return token, nil
}

// Client is a connection to a cluster. It reconnects until Close is called or a gateway rejects it permanently. It is
// safe for concurrent use.
type Client struct {
	// Immutable after Dial.
	cfg   Config
	lazy  bool            // it decodes states only when they are read
	life  context.Context // its cause is why the client stops
	stop  context.CancelCauseFunc
	opens chan struct{} // closed on the first Welcome
	done  chan struct{} // closed when the run loop has returned

	// Owned by the run loop.
	events  []delivery
	woken   []chan struct{}
	message Message
	ack     Ack
	updates updates

	kick chan struct{} // wakes a disconnected run loop for pending events or a new connection

	mu sync.Mutex
	connector
	conn        *conn // connector.socket from its Welcome on, or nil
	rooms       []*Room
	browses     []*browse
	lastRef     uint32
	scratch     []byte
	tries       int
	lastErr     error  // error of the last connection attempt
	user, guest string // from the last Welcome
	endCause    error  // set when the client has stopped
}

// Dial connects to a gateway and returns after the handshake. It tries the URLs in turn, with exponential backoff,
// until ctx is done, and then returns the error of the last attempt. It fails immediately if cfg is invalid, or with a
// *wire.Error if a gateway rejects the client permanently. The caller must Close the Client.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	cfg, err := cfg.checked()
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	life, stop := context.WithCancelCause(context.Background())
	c := &Client{
		cfg:   cfg,
		lazy:  statesync.DecodesLazily(ctx),
		life:  life,
		stop:  stop,
		opens: make(chan struct{}),
		done:  make(chan struct{}),
		kick:  make(chan struct{}, 1),
		guest: cfg.Guest,
	}
	c.mu.Lock()
	c.turn = firstTurn(len(cfg.URLs))
	c.startAttempt(&attempt{}, 0)
	c.mu.Unlock()
	go c.run()
	select {
	case <-c.opens:
		return c, nil
	case <-c.done:
		return nil, fmt.Errorf("connect: %w", c.Err())
	case <-ctx.Done():
		last := c.lastError() // more useful than ctx.Err
		c.Close()
		if last == nil {
			last = fmt.Errorf("connect: %w", ctx.Err())
		}
		return nil, last
	}
}

// Close closes the connection and waits for the client's goroutines to stop. It does not leave the rooms: they keep the
// member's seat for their grace period. Close may be called more than once.
func (c *Client) Close() {
	c.stop(ErrClosed)
	<-c.done
}

// Done returns a channel that is closed when the client has stopped.
func (c *Client) Done() <-chan struct{} { return c.done }

// Err returns the reason why the client stopped: ErrClosed, or the *wire.Error with which a gateway rejected it
// permanently. It returns nil while the client is running.
func (c *Client) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endCause
}

// Drop breaks the connection as a network failure would. The client reconnects automatically. Drop is meant for tests
// and demos.
func (c *Client) Drop() {
	c.mu.Lock()
	n := c.conn
	c.mu.Unlock()
	if n != nil {
		n.end(&ending{err: errors.New("connection closed by Drop")})
	}
}

// Stats describes a client's connection.
type Stats struct {
	Connected bool
	Gateway   string        // the gateway's name, from the last Welcome
	URL       string        // of the current connection
	RTT       time.Duration // round-trip time of the last ping; 0 before the first
	Tries     int           // connection attempts so far
}

// Stats returns the state of the connection.
func (c *Client) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := Stats{Tries: c.tries}
	if n := c.conn; n != nil {
		s.Connected, s.Gateway, s.URL, s.RTT = true, n.welcome.Gateway, n.url, n.rtt
	}
	return s
}

func (c *Client) lastError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastErr
}
