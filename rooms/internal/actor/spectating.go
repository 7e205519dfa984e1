package actor

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// spectating is the part that connects package spectate. It implements spectate.Room.
type spectating struct {
	part.Base
	env.View
	members *member.Roster
	ending  *ending.Ending
	feed    *spectate.Feed
}

func newSpectating(e *env.Env, members *member.Roster, end *ending.Ending) *spectating {
	p := &spectating{View: env.View{Env: e}, members: members, ending: end}
	p.feed = spectate.New(p, e.Kind, &members.Out.Writer, e.Share != nil)
	members.Out.Feed = p.feed
	return p
}

func (p *spectating) AwaitsSequel() bool                  { return p.members.Transit.Out.AwaitsSequel() }
func (p *spectating) Replaying() bool                     { return p.Env.Replaying }
func (p *spectating) Announced() (string, bool)           { return p.ending.Reason(), p.ending.Announced() }
func (p *spectating) Describe(at wire.Attach) wire.Attach { return p.Env.Describe(at) }

func (p *spectating) Needs() part.Needs {
	return part.Needs{Flags: part.InUse.When(p.feed.Len() > 0) | part.Lingers.When(p.feed.Lingers())}
}

func (p *spectating) Next() time.Time                 { return p.feed.Next() }
func (p *spectating) Disconnect(at Port, w *peer.Who) { p.feed.Disconnect(at, w) }
func (p *spectating) Close()                          { p.feed.Close() }
func (p *spectating) Save(b *checkpoint.Body)         { b.Sequel = p.feed.Sequel }

func (p *spectating) Restore(b *checkpoint.Body) error {
	p.feed.Sequel = b.Sequel
	return nil
}

// attachSpectator is attach for a spectator.
func (r *Room) attachSpectator(p Port, a peer.Attach, v *admit.Verdict) {
	if e := r.checkSpectator(a); e != nil {
		stream.Refuse(p, a, e)
		return
	}
	if spectate.IsNew(&a) {
		admitted, ok := r.screen(p, a, "", a.Data, v)
		if !ok {
			return
		}
		if e := r.askHandler(&a, admitted); e != nil {
			stream.Refuse(p, a, e)
			return
		}
	}
	r.members.Out.Feed.Attach(p, a)
}

// checkSpectator returns an error if the attach cannot be served. It never returns the reason for a
// close, which may be the result of the match.
func (r *Room) checkSpectator(a peer.Attach) *wire.Error {
	switch {
	case (a.Why != peer.WhyJoin || a.Incarnation != 0) && a.Incarnation != r.env.Incarnation:
		return wire.Refuse(wire.CodeEnded, "the room has ended")
	case a.At.Epoch > r.env.Epoch:
		return wire.Refuse(wire.CodeNone, "the room has a newer owner")
	case r.members.Out.Feed == nil:
		return wire.Refuse(wire.CodeRefused, "rooms of this kind accept no spectators")
	case r.env.Closed() && (a.Why == peer.WhyJoin || !r.members.Out.Feed.Lingers()):
		e := r.ending.Refusal()
		e.Text = ""
		return e
	case !r.members.Out.Feed.HasSeat(a.Member):
		return &wire.Error{Code: wire.CodeRoomFull, RetryMS: 1000, Text: "the room has its maximum of spectators"}
	}
	if a.Why == peer.WhyJoin {
		return cmp.Or(r.seating.CheckOwner(a.User), r.seating.CheckTicket(&a))
	}
	return r.seating.CheckOwner(a.User)
}

// askHandler returns an error if the handler rejects a new spectator. admitted is the result of the admit function.
func (r *Room) askHandler(a *peer.Attach, admitted []byte) *wire.Error {
	if r.calls.Poison.Has(poison.ID{Member: a.Member}) {
		return call.ErrJoinFailed
	}
	m := r.members.New(a.Member, member.NewIdentity(a.User, a.Claims, seating.NamedSeat(a.Claims)))
	var err error
	followsTransfer := a.Why != peer.WhyJoin // the game has sent it here
	if to, has := route.First(r.env.Kind.Routes, route.Spectate); has {
		err = r.calls.Spectate(to, m, a.Data)
	} else if !followsTransfer && game.TriesJoins(r.env.Kind) {
		err = r.tryJoin(m, a.Data, admitted)
		r.seating.HintAtSpectate(err)
	}
	if p, ok := errors.AsType[*panics.Error](err); ok {
		r.env.Log.Error("the handler panicked on a spectator, who is rejected: see rooms.OnSpectate", "err", p, "stack", string(p.Stack))
		return call.ErrJoinFailed
	}
	return r.joinRefusal(m, cmp.Or(r.env.Failure, err))
}

// tryJoin lets a spectator join a copy of the room, and returns the result. Nothing leaves the copy, which has no host.
func (r *Room) tryJoin(spectator *member.Member, data, admitted []byte) (err error) {
	if err := r.calls.CheckFields(call.OnJoin, spectator, data); err != nil {
		return err
	}
	body, version, err := r.encoder.EncodeCopy()
	if err != nil {
		return fmt.Errorf("copy the room for a spectator's join: %w", err)
	}
	r.calls.Blame(poison.ID{Member: spectator.WireID})
	defer func() {
		if errors.Is(err, call.ErrTimeout) { // the host has abandoned this goroutine
			r.env.Failure = call.ErrTimeout
		}
	}()
	kind := *r.env.Kind
	kind.MaxSpectators = 0
	cfg := Config{
		Kind: &kind, Room: r.env.Room, Incarnation: r.env.Incarnation, Epoch: r.env.Epoch + 1, Host: r.env.Host.Name,
		Saved: body, StateVersion: version, Time: r.env.Clock.Wall, Offline: true, PerUser: r.env.Host.PerUser,
	}
	cfg.Calls = r.calls.Timer()
	twin, err := New(cfg, r.env.Clock.HostTime(r.env.Clock.Wall))
	if err != nil {
		return fmt.Errorf("copy the room for a spectator's join: %w", err)
	}
	m := twin.members.New(spectator.WireID&^peer.SpectatorBit, spectator.Identity)
	twin.members.Add(m)
	twin.members.Out.BeginJoin(m)
	err = twin.calls.Join(m, data, admitted)
	if m.Gone() && twin.env.Runs() && !twin.members.Transit.Out.Has(m.WireID) {
		err = cmp.Or(err, rooms.Refuse(twin.members.KickedFor(m.WireID)))
	}
	return cmp.Or(twin.env.Failure, err)
}
