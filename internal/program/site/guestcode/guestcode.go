// Package guestcode lets a guest move to another device or browser with a short-lived code.
//
// The gateway that creates a code keeps the guest's token in memory, and gives it out once. The code's first character
// is a hash of that gateway's ID, so another gateway knows whom to ask. No secret reaches the store or a host.
package guestcode

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

const callTake uint8 = 0x6c // code -> guest token; empty if there is no such code

const (
	alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ" // Crockford's base 32
	codeLen  = 12                                 // all but the first character are random: 55 bits

	lifetime   = 10 * time.Minute
	maxCodes   = 1 << 14 // and addresses whose codes are counted; the oldest is evicted
	maxCreated = 1000    // per address and minute; in a lifetime, that is fewer than maxCodes
	askTimeout = 5 * time.Second
)

// Config configures Codes. All fields are required.
type Config struct {
	View func() *directory.View
	Mesh *link.Mesh
	// Identify returns the guest ID that a request has proved, or "".
	Identify func(*http.Request) (string, *wire.Error)
	Metrics  prometheus.Registerer
}

// Codes holds one gateway's codes. A request's RemoteAddr must be the client's. It is safe for concurrent use.
type Codes struct {
	cfg     Config
	results *prometheus.CounterVec

	mu      sync.Mutex
	byCode  recent.Map[string, entry]
	byGuest recent.Map[string, string] // the latest code
	created recent.Map[netip.Prefix, window]
}

type entry struct {
	token   string
	expires time.Time
}

type window struct {
	ends time.Time
	used int
}

// New returns an empty table, and registers its call with the mesh.
func New(cfg Config) *Codes {
	c := &Codes{
		cfg: cfg, byCode: recent.NewMap[string, entry](maxCodes), byGuest: recent.NewMap[string, string](maxCodes),
		created: recent.NewMap[netip.Prefix, window](maxCodes),
		results: metric.Counters(prometheus.CounterOpts{Name: "limpet_gateway_guest_codes_total",
			Help: "Requests to create or redeem a code that moves a guest to another device, by result."},
			metric.By("result", "created", "redeemed", "wrong", "rejected", "unavailable")),
	}
	cfg.Metrics.MustRegister(c.results)
	cfg.Mesh.OnCall(callTake, func(_ context.Context, _ *link.Link, code []byte) ([]byte, error) {
		return []byte(c.take(string(code))), nil
	})
	cfg.Mesh.Only(directory.RoleGateway.String(), callTake)
	return c
}

// Create responds with a code for the guest in the header Limpet-Guest. The guest's previous code from this gateway ends.
func (c *Codes) Create(w http.ResponseWriter, r *http.Request) {
	id, ok := c.admit(w, r)
	if !ok {
		return
	}
	if id == "" {
		c.fail(w, "rejected", http.StatusUnauthorized, "only a guest can create a code")
		return
	}
	if !c.allowCode(id, r.RemoteAddr) {
		w.Header().Set("Retry-After", "60")
		c.fail(w, "rejected", http.StatusTooManyRequests, "too many codes from this address: wait a minute")
		return
	}
	var random [codeLen]byte
	rand.Read(random[:])
	for i, b := range random {
		random[i] = alphabet[int(b)%len(alphabet)]
	}
	random[0] = initial(c.cfg.Mesh.Self())
	code := string(random[:])

	c.mu.Lock()
	if previous, ok := c.byGuest.Get(id); ok {
		c.byCode.Remove(previous)
	}
	c.byGuest.Put(id, code)
	c.byCode.Put(code, entry{guest.WithoutAside(r.Header.Get("Limpet-Guest")), time.Now().Add(lifetime)})
	c.mu.Unlock()
	c.respond(w, "created", map[string]any{"code": code[:4] + "-" + code[4:8] + "-" + code[8:], "seconds": lifetime.Seconds()})
}

// Redeem responds with the guest token for the code in the request's body. Wrong codes are not limited, because that
// would lock out the others at an address. Even with a full table, a hit takes 2^41 guesses: seven years at 10,000 a second.
func (c *Codes) Redeem(w http.ResponseWriter, r *http.Request) {
	if _, ok := c.admit(w, r); !ok {
		return
	}
	typed, err := io.ReadAll(io.LimitReader(r.Body, 256))
	if err != nil {
		c.fail(w, "rejected", http.StatusBadRequest, "the request is incomplete")
		return
	}
	switch token, err := c.find(r.Context(), normalize(string(typed))); {
	case token != "":
		c.respond(w, "redeemed", map[string]any{"guest": token})
	case err != nil:
		c.fail(w, "unavailable", http.StatusServiceUnavailable, "the gateway that has the code does not respond: try again")
	default:
		c.fail(w, "wrong", http.StatusGone, "the code is wrong, used or expired")
	}
}

// initial returns the first character of a gateway's codes.
func initial(node string) byte {
	return alphabet[crc32.ChecksumIEEE([]byte(node))%uint32(len(alphabet))]
}

var lookalikes = strings.NewReplacer("O", "0", "I", "1", "L", "1")

// normalize undoes what people change when they copy a code.
func normalize(typed string) string {
	separates := func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Dash, r) } // phones replace hyphens
	return lookalikes.Replace(strings.ToUpper(strings.Join(strings.FieldsFunc(typed, separates), "")))
}

// find takes a code from the gateway that has it. Without a token, an error means that the code may exist.
func (c *Codes) find(ctx context.Context, code string) (token string, err error) {
	if token = c.take(code); token != "" || len(code) != codeLen {
		return token, nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for _, n := range c.cfg.View().Nodes {
		if id := string(n.ID); n.Role == directory.RoleGateway && id != c.cfg.Mesh.Self() && initial(id) == code[0] {
			reply, failed := c.cfg.Mesh.Call(ctx, id, n.Link, callTake, []byte(code))
			if len(reply) > 0 {
				return string(reply), nil
			}
			if !link.NoSuchCall(failed) {
				err = errors.Join(err, failed)
			}
		}
	}
	return "", err
}

// take removes one of this gateway's codes, and returns its token, or "".
func (c *Codes) take(code string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, _ := c.byCode.Get(code)
	c.byCode.Remove(code)
	if !time.Now().Before(e.expires) {
		return ""
	}
	return e.token
}

// admit applies the bans, and returns the request's guest ID. If ok is false, it has responded.
func (c *Codes) admit(w http.ResponseWriter, r *http.Request) (id string, ok bool) {
	id, e := c.cfg.Identify(r)
	switch {
	case e == nil:
	case e.Code == wire.CodeRateLimited:
		c.fail(w, "rejected", http.StatusTooManyRequests, e.Text)
	default:
		c.fail(w, "rejected", http.StatusForbidden, e.Text)
	}
	return id, e == nil
}

// allowCode reports whether a guest may create a code. Replacing her own takes no space in the table, so only other codes
// count against the limit of her IPv4 address or IPv6 /64.
func (c *Codes) allowCode(guest, remote string) bool {
	at, _ := netip.ParseAddrPort(remote) // all invalid addresses count as one
	block, _ := at.Addr().Prefix(min(64, at.Addr().BitLen()))
	c.mu.Lock()
	defer c.mu.Unlock()
	previous, _ := c.byGuest.Get(guest)
	if e, _ := c.byCode.Get(previous); time.Now().Before(e.expires) {
		return true
	}
	w, _ := c.created.Get(block)
	if now := time.Now(); !now.Before(w.ends) {
		w = window{ends: now.Add(time.Minute)}
	}
	if w.used >= maxCreated {
		return at.Addr().IsLoopback()
	}
	w.used++
	c.created.Put(block, w)
	return true
}

func (c *Codes) respond(w http.ResponseWriter, result string, body any) {
	c.results.WithLabelValues(result).Inc()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(body) // the client has gone
}

func (c *Codes) fail(w http.ResponseWriter, result string, status int, text string) {
	c.results.WithLabelValues(result).Inc()
	http.Error(w, text, status)
}
