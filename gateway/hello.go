package gateway

import (
	"errors"
	"fmt"
	"time"
	"unique"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// hello handles the first message. Authentication may block, so a loop leaves it to a goroutine.
func (c *conn) hello(msg []byte) error {
	switch {
	case wire.TypeOf(msg) != wire.TypeHello:
		return socket.CloseWith(wire.CloseBadFrame, "the first frame is not a hello")
	case c.OnLoop() && c.g.cfg.Authenticate != nil:
		return socket.ErrWouldBlock
	}
	return c.answerHello(msg)
}

// answerHello authenticates the client and welcomes it.
func (c *conn) answerHello(hello []byte) error {
	f, err := wire.DecodeHello(hello)
	if err != nil {
		return badFrame(err)
	}
	c.Instance, c.agent = f.Instance, unique.Make(f.Agent)
	if f.Minor < wire.MinMinor {
		e := wire.Refuse(wire.CloseBadVersion, fmt.Sprintf("update the game: its client speaks protocol minor version %d, and this server needs %d or later",
			f.Minor, wire.MinMinor))
		c.Note(history.Refused, "", 0, e.Error())
		c.dismiss(e)
		return socket.ErrStop
	}
	who, err := c.authenticate(f)
	if err != nil {
		return err
	}
	if err := c.banned(); err != nil {
		return err
	}
	policy := c.g.beginWelcome()
	defer c.g.endWelcome()
	reported := clientversion.ParseAgent(f.Agent)
	if e := policy.Refusal(reported); e != nil {
		c.Note(history.Refused, "", 0, e.Error())
		c.dismiss(e)
		return socket.ErrStop
	}
	roundTrip, inTime := c.Greet()
	if !inTime {
		return socket.ErrStop
	}
	c.takePlace(roundTrip)
	c.greeted.Store(uint32(c.Since(time.Now()).Seconds()) + 1)
	c.g.conns.setUser(c)
	c.noteConnected()
	if c.g.overtaken(who) {
		return socket.CloseWith(wire.CloseNotYet, accountChanged)
	}
	welcome := wire.Welcome{
		Minor: wire.Minor, Supported: wire.Minor, Heartbeat: uint32(c.g.limits.Heartbeat.Milliseconds()),
		InputLimit: inputLimit, Gateway: c.g.cfg.Name,
		FrameRate: uint32(c.g.limits.Frames), ByteRate: uint32(c.g.limits.Bytes),
	}
	welcome.User, welcome.Guest = c.id.User, who.guestToken
	c.Reply(socket.Encode(welcome))
	if update := policy.Update(reported); update != (wire.Update{}) {
		c.Reply(socket.Encode(update))
	}
	return c.banned() // catches a ban since the first check; Disconnect handles later ones
}

// authenticate checks the hello's credentials. Its token takes precedence over the one that came with the handshake.
func (c *conn) authenticate(f wire.Hello) (identified, error) {
	if len(f.Token) == 0 {
		f.Token = c.HandshakeToken()
	}
	g, from := c.g, c.Addr()
	who, err := g.identify(g.group.Context(), credentials{from: from, token: f.Token, guest: f.Guest, instance: &c.Instance, onLoop: c.OnLoop()})
	if errors.Is(err, socket.ErrWouldBlock) {
		return who, err
	}
	if err == nil && (g.cfg.Guests || g.cfg.HashAddresses) {
		if who.Claims = peer.WithClient(who.Claims, g.addressHash(from), who.guest); len(who.Claims) > peer.MaxClaims {
			err = fmt.Errorf("claims of %d bytes with the address hash and guest ID: want at most %d", len(who.Claims), peer.MaxClaims)
		}
	}
	if err != nil {
		return who, c.rejectHello(err)
	}
	if who.User != "" || who.Claims != nil || who.Kinds != nil || who.Rooms != nil || !who.Until.IsZero() {
		id := who.Identity
		c.id = &id
	}
	return who, nil
}

// rejectHello records a failed authentication, and returns the error that closes the connection.
func (c *conn) rejectHello(err error) error {
	c.noteAuthFailure(err)
	e := authError(err)
	if e.Code == wire.CodeRateLimited {
		c.Put(socket.Encode(wire.ErrorFrame{Error: *e})) // a close frame has no retry delay
		c.Close(wire.CloseNotYet, e.Text)
		return socket.ErrStop
	}
	c.g.metrics.AuthFailed.Inc()
	c.g.sampledLog.Info().Err(err).Func(c.Describe).Msg("authentication failed")
	return socket.CloseWith(e.Code, e.Text)
}
