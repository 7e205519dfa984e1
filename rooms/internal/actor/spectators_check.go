package actor

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// This file asks the handler whether a new spectator may watch: with rooms.OnSpectate, or else with the join.

// triesJoins reports whether spectators must pass the join.
func triesJoins(k *rooms.Kind) bool {
	return k.MaxSpectators > 0 && route.Has(k.Routes, route.Join) && !route.Has(k.Routes, route.Spectate)
}

// checkSpectators returns an error if a kind's join cannot be tried. A room that is never restored may keep its password
// outside its state, so that a copy would lack it.
func checkSpectators(k *rooms.Kind) error {
	if k.Durability == rooms.None() && triesJoins(k) {
		return errors.New("with the durability None, spectators cannot be checked by the join: add a route of rooms.OnSpectate")
	}
	return nil
}

// askHandler returns an error if the handler rejects a new spectator. admitted is the result of the admit function.
func (s spectatorPart) askHandler(a *peer.Attach, admitted []byte) *wire.Error {
	r := s.r
	if r.isPoison(Poison{Member: a.Member}) {
		return errJoinFailed
	}
	m := r.newMember(a.Member, newIdentity(a.User, a.Claims, namedSeat(a.Claims)))
	var err error
	followsTransfer := a.Why != peer.WhyJoin // the game has sent it here
	if to, has := route.First(r.cfg.Kind.Routes, route.Spectate); has {
		err = r.onSpectate(to, m, a.Data)
	} else if !followsTransfer && triesJoins(r.cfg.Kind) {
		err = r.tryJoin(m, a.Data, admitted)
		s.hintAtRoute(err)
	}
	if p, ok := errors.AsType[*Panic](err); ok {
		r.log.Error("the handler panicked on a spectator, who is rejected: see rooms.OnSpectate", "err", p, "stack", string(p.Stack))
		return errJoinFailed
	}
	return r.joinRefusal(m, cmp.Or(r.failure, err))
}

// hintAtRoute tells the game's developer, once for each instance, of a join that may refuse spectators for lack of a place.
func (s spectatorPart) hintAtRoute(err error) {
	r := s.r
	if _, refused := errors.AsType[*rooms.Refusal](err); refused && r.checkOpen() != nil && !r.ownSeating().hinted {
		r.seating.hinted = true
		r.log.Warn("the join of a full or locked room has refused a spectator: to check spectators differently, add rooms.OnSpectate", "err", err)
	}
}

// onSpectate calls the function of rooms.OnSpectate. It changes nothing, so its panic costs only the spectator.
func (r *Room) onSpectate(to route.Route, m *member, data []byte) (err error) {
	defer func(was bool) { r.readOnly = was }(r.readOnly)
	r.readOnly = true
	r.enter(m, 0)
	defer r.guard()
	defer func() {
		if v := recover(); v != nil {
			err = panics.New(v)
		}
	}()
	_, err = r.callRoute(to, route.Event{Member: m, Data: data})
	return err
}

// tryJoin lets a spectator join a copy of the room, and returns the result. Nothing leaves the copy, which has no host.
func (r *Room) tryJoin(spectator *member, data, admitted []byte) (err error) {
	if err := r.checkFields(OnJoin, spectator, data); err != nil {
		return err
	}
	body, version, err := r.EncodeCopy()
	if err != nil {
		return fmt.Errorf("copy the room for a spectator's join: %w", err)
	}
	r.blame, r.blamed = Poison{Member: spectator.id}, true
	defer func() {
		if errors.Is(err, ErrCallTimeout) { // the host has abandoned this goroutine
			r.failure = ErrCallTimeout
		}
	}()
	kind := *r.cfg.Kind
	kind.MaxSpectators = 0
	cfg := Config{
		Kind: &kind, Room: r.cfg.Room, Incarnation: r.cfg.Incarnation, Epoch: r.cfg.Epoch + 1, Host: r.cfg.Host,
		Saved: body, StateVersion: version, Time: r.wall, Offline: true, PerUser: r.cfg.PerUser,
	}
	if r.cfg.Calls != nil {
		cfg.Calls = timedCalls{r.cfg.Calls}
	}
	twin, err := New(cfg, r.hostTime(r.wall))
	if err != nil {
		return fmt.Errorf("copy the room for a spectator's join: %w", err)
	}
	m := twin.newMember(spectator.id&^peer.SpectatorBit, spectator.identity)
	twin.addMember(m)
	twin.out.joiner = m
	err = twin.onJoin(m, data, admitted)
	if m.gone && twin.runs() && !twin.transfers.out.Has(m.id) {
		err = cmp.Or(err, rooms.Refuse(twin.kickedFor(m.id)))
	}
	return cmp.Or(twin.failure, err)
}

// timedCalls lets a host time calls without counting their results.
type timedCalls struct{ Calls }

func (timedCalls) Returned(Handler, string, error) {}
