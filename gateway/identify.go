package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// authState is the state for identifying clients.
type authState struct {
	keys        atomic.Pointer[guest.Keys]
	newGuests   *ratelimit.Guests
	lastFailure atomic.Int64 // when a rejected token was last recorded in the history, in Unix ns
}

// deriveGuestKeys derives the keys for guests and addresses from the current keys for resume tokens.
func (g *Gateway) deriveGuestKeys() {
	keys := g.tokens.SharedKeys()
	if len(keys) == 0 {
		keys = [][]byte{g.tokens.OwnKey()}
	}
	g.auth.keys.Store(guest.NewKeys(keys))
}

// credentials is what a client presents in a hello or an HTTP request.
type credentials struct {
	from     netip.Addr
	token    []byte
	guest    string         // a guest token, which may be unsigned or malformed
	instance *wire.Instance // nil in an HTTP request
	onLoop   bool           // the caller must not block, and gets socket.ErrWouldBlock instead
}

// identified is the result of checking credentials.
type identified struct {
	Identity
	guest      string      // the guest ID that the client has proved
	guestToken string      // for the client to keep
	checked    guest.Token // its content
}

// identify checks credentials. It may block if Config.Authenticate is set, or c.onLoop is not. The error is a
// *wire.Error if the client's address has created too many guests.
func (g *Gateway) identify(ctx context.Context, c credentials) (who identified, err error) {
	if len(c.token) == 0 && g.cfg.Guests && c.guest != "" {
		return g.admitGuest(ctx, c)
	}
	who.Identity, err = g.checkToken(ctx, c.token)
	switch {
	case !g.cfg.Guests:
	case err != nil && len(c.token) == 0 && c.instance != nil:
		return g.admitGuest(ctx, c)
	case err == nil:
		who.guest, err = g.provedGuest(ctx, c)
	}
	return who, err
}

// checkToken returns the identity that an authentication token, a ticket or an empty token stands for.
func (g *Gateway) checkToken(ctx context.Context, token []byte) (Identity, error) {
	switch {
	case ticket.Is(token):
		return g.checkTicket(ctx, token)
	case g.cfg.Authenticate == nil && g.cfg.Guests:
		return Identity{}, errors.New("this gateway admits only guests and tickets: it has no keys to verify a token")
	case g.cfg.Authenticate == nil:
		return Identity{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, g.limits.authWithin)
	defer cancel()
	id, err := g.cfg.Authenticate(ctx, token)
	switch {
	case err != nil && ctx.Err() != nil && !errors.Is(err, ErrNotYet):
		err = fmt.Errorf("%w: %w", ErrNotYet, err)
	case err != nil:
	case len(id.User) > wire.MaxUserLen || len(id.Claims) > peer.MaxClaims:
		err = fmt.Errorf("identity too large: user name of %d bytes, claims of %d bytes", len(id.User), len(id.Claims))
	case guest.Reserved(id.User):
		err = errors.New("the token's subject has the form of a guest ID or an address hash")
	}
	return id, err
}

// playerAddr returns the zero address for a trusted proxy, which stands for many clients that it has not named.
func (g *Gateway) playerAddr(from netip.Addr) netip.Addr {
	if g.sockets.TrustsProxy(from) {
		return netip.Addr{}
	}
	return from
}

// addressHash returns the hash of a client's address, or "" if the address is unknown.
func (g *Gateway) addressHash(from netip.Addr) string {
	return g.auth.keys.Load().Address(g.playerAddr(from))
}

// refusal returns the first error that why has for a user or for a hash of the user's address.
func (g *Gateway) refusal(why func(name string) *wire.Error, user string, from netip.Addr) *wire.Error {
	if e := why(user); e != nil {
		return e
	}
	for hash := range g.auth.keys.Load().Addresses(g.playerAddr(from)) {
		if e := why(hash); e != nil {
			return e
		}
	}
	return nil
}

// ban returns the error for a banned user or address, or nil.
func (g *Gateway) ban(user string, from netip.Addr) *wire.Error {
	return g.refusal(func(name string) *wire.Error {
		if g.cfg.Banned == nil || name == "" {
			return nil
		}
		return g.cfg.Banned(name)
	}, user, from)
}

// authError converts an error of identify to one for the client, which does not reveal why a token was rejected.
func authError(err error) *wire.Error {
	if e, ok := err.(*wire.Error); ok && e.Code == wire.CodeRateLimited {
		return e
	}
	if errors.Is(err, ErrNotYet) {
		return wire.Refuse(wire.CloseNotYet, "the token cannot be accepted yet")
	}
	return wire.Refuse(wire.CloseUnauthorized, "the token was not accepted")
}

// Caller identifies the player who sent an HTTP request.
type Caller struct {
	User    string // "" if the request has no credentials
	Guest   string // the guest ID that the player has proved; equals User for a guest
	Address string // a keyed hash of the client's address; "" if that is unknown
	Claims  []byte // of the token, as a JSON object
}

// Identify authenticates a request that Config.Static is serving, by the headers "Authorization: Bearer TOKEN" and
// "Limpet-Guest: TOKEN". The error's code is wire.CloseUnauthorized, wire.CloseNotYet, wire.CloseBanned or
// wire.CodeRateLimited; the Caller then has only the address. Identify is safe for concurrent use.
func (g *Gateway) Identify(r *http.Request) (Caller, *wire.Error) {
	c := credentials{from: g.sockets.ClientAddr(r)}
	if token := r.Header.Get("Limpet-Guest"); g.cfg.Guests && guest.Secret(token) != "" {
		c.guest = token
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		c.token = []byte(strings.TrimSpace(token))
	}
	var who identified
	var err error
	if len(c.token) > 0 || c.guest != "" {
		who, err = g.identify(r.Context(), c)
	}
	if err == nil && !who.Until.IsZero() && !time.Now().Before(who.Until) {
		err = errors.New("the ticket has expired")
	}
	if err != nil {
		who = identified{}
	}
	address := g.addressHash(c.from)
	bannable := who.User
	if who.guestToken != "" && g.cfg.Sessions != nil && g.cfg.Sessions.IsExit(r) {
		bannable = ""
	}
	if e := g.ban(bannable, c.from); e != nil {
		return Caller{Address: address}, e
	}
	if err != nil {
		return Caller{Address: address}, authError(err)
	}
	return Caller{User: who.User, Guest: who.guest, Address: address, Claims: who.Claims}, nil
}

// resumeUser returns the user that the connection's resume tokens name. A temporary guest gets another ID when its page
// reloads, so its tokens name no user, like those of an anonymous client.
func (c *conn) resumeUser() string {
	if guest.Reserved(c.id.User) && c.id.User == guest.TemporaryID(c.Instance) {
		return ""
	}
	return c.id.User
}
