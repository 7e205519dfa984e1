package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/wire"
)

// admitGuest identifies a client without an authentication token by its guest token. A hello whose token has ended gets
// the player that it has set aside, or a new guest, so that every client recovers from a sign-out.
func (g *Gateway) admitGuest(ctx context.Context, c credentials) (who identified, err error) {
	if c.guest == "" {
		id := guest.TemporaryID(*c.instance)
		return identified{Identity: Identity{User: id}, guest: id}, g.countGuest(c.from, id)
	}
	keys := g.auth.keys.Load()
	t := keys.Parse(c.guest)
	if t.Secret == "" {
		t = guest.NewToken()
	}
	if !t.Signed {
		if err := g.countGuest(c.from, guest.ID(t.Secret)); err != nil {
			return who, err
		}
	}
	switch t, err = g.checkGuest(ctx, c, t); {
	case errors.Is(err, signin.ErrEnded) && c.instance != nil:
		c.guest = t.Next()
		return g.admitGuest(ctx, c)
	case err != nil:
		return who, err
	case t.NoLogin: // neither signed in, nor the holder of the guest's own secret
	case t.IsSession():
		who.Claims = []byte(signin.Claims)
	default:
		who.guest = t.User
	}
	who.User, who.checked, who.guestToken = t.User, t, keys.Format(t)
	return who, nil
}

// provedGuest returns the guest ID that a client proves beside its authentication token, or "".
func (g *Gateway) provedGuest(ctx context.Context, c credentials) (string, error) {
	t := g.auth.keys.Load().Parse(c.guest)
	if t.Secret == "" {
		return "", nil
	}
	_, err := g.checkGuest(ctx, c, t)
	if errors.Is(err, signin.ErrEnded) {
		return "", nil
	}
	return t.User, err
}

// checkGuest returns a guest token renewed, unless a sign-in or a sign-out has ended it.
func (g *Gateway) checkGuest(ctx context.Context, c credentials, t guest.Token) (guest.Token, error) {
	if g.cfg.Sessions == nil {
		if t.IsSession() {
			return t, signin.ErrEnded
		}
		return t, nil
	}
	if renewed, ok := g.cfg.Sessions.Trust(t); ok {
		return renewed, nil
	}
	if c.onLoop {
		return t, socket.ErrWouldBlock
	}
	t, err := g.cfg.Sessions.Ask(ctx, t)
	if err != nil && !errors.Is(err, signin.ErrEnded) {
		err = fmt.Errorf("%w: %w", ErrNotYet, err)
	}
	return t, err
}

// countGuest rate-limits new guests.
func (g *Gateway) countGuest(from netip.Addr, id string) error {
	fresh, wait := g.auth.newGuests.Admit(g.playerAddr(from), id, time.Now())
	if wait > 0 {
		g.metrics.PerAddress.WithLabelValues("guests").Inc()
		g.setupLog.Warn().Stringer("address", from).Msg("address has created too many guests, rejecting new ones: " +
			sharedAddressAdvice + "--address-guests")
		seconds := (wait + time.Second - 1) / time.Second
		return &wire.Error{Code: wire.CodeRateLimited, RetryMS: uint32(seconds) * 1000,
			Text: fmt.Sprintf("too many new guests from this address: retry in %d s", seconds)}
	}
	if fresh {
		g.metrics.NewGuests.Inc()
	}
	return nil
}

const accountChanged = "the player has signed in or out"

// dropGuest makes a user's clients, or for "" all guests, connect again. Those whose tokens are still valid resume.
func (g *Gateway) dropGuest(user string) {
	conns := g.conns.ofUser(user)
	if user == "" {
		conns = g.conns.all()
	}
	for _, c := range conns {
		if c.greeted.Load() != 0 && guest.IsID(c.id.User) {
			c.Close(wire.CloseNotYet, accountChanged)
		}
	}
}

// overtaken reports whether dropGuest may have missed a client, because its hello was in progress.
func (g *Gateway) overtaken(who identified) bool {
	return g.cfg.Sessions != nil && who.guestToken != "" && g.cfg.Sessions.Overtaken(who.checked)
}
