package actor

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/redact"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// This file holds joins back while the host calls Kind.Admit. Waiting joins are
// neither saved nor journaled: if the instance ends, their gateways repeat them
// with the next one. Only the result is journaled, with the join.

const (
	maxApplications = 1024 // per room; further joins are rejected as busy
	admitRetryMS    = 1000
)

// admissions is the state of a room that uses Kind.Admit, or that Admit looks up.
type admissions struct {
	waiting  []*Application
	fresh    []*Application // not yet passed to the host
	seatless int            // waiting joins without a reserved seat
	// failing records since when Admit has failed for transferred and restored
	// players. It is nil until needed.
	failing *recent.Map[wire.MemberID, time.Time]

	joiner *member // in Join
	result []byte  // for joiner
	lookup lookupState
}

func (s *admissions) needs() Needs {
	return Needs{InUse: len(s.waiting) > 0, Undecided: len(s.waiting) > 0}
}

func (*admissions) next() time.Time { return time.Time{} }
func (*admissions) markJournal()    {}

func (r *Room) ownAdmissions() *admissions {
	if r.admissions == nil {
		r.admissions = new(admissions)
	}
	return r.admissions
}

// apply asks the host to call Kind.Admit. done is called in a later event, unless
// the application is withdrawn or the instance ends first.
func (r *Room) apply(who rooms.Applicant, done func(result []byte, err error)) (*Application, *wire.Error) {
	s := r.ownAdmissions()
	if len(s.waiting) >= maxApplications {
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: admitRetryMS, Text: "too many players are waiting to be admitted"}
	}
	who.Room, who.Data = string(r.cfg.Room), bytes.Clone(who.Data)
	who.Claims, who.Address, who.Guest = peer.CutClient(bytes.Clone(who.Claims))
	app := &Application{admit: r.cfg.Kind.Admit, who: who, done: done}
	s.waiting, s.fresh = append(s.waiting, app), append(s.fresh, app)
	return app, nil
}

// withdraw ends an application without calling its function. It returns false if
// the application has already ended.
func (r *Room) withdraw(app *Application) bool {
	s := r.admissions
	i := slices.Index(s.waiting, app)
	if i < 0 {
		return false
	}
	s.waiting = slices.Delete(s.waiting, i, i+1)
	s.fresh = slices.DeleteFunc(s.fresh, func(other *Application) bool { return other == app })
	if app.seatless {
		s.seatless, r.listingNew = s.seatless-1, true
	}
	if app.Cancel != nil {
		app.Cancel()
	}
	return true
}

// Applications returns the new applications. The host runs each, and passes its
// result to FinishApplication. Call it after each batch of events.
func (r *Room) Applications(now time.Time) []*Application {
	if !r.hasApplicants() {
		return nil
	}
	s := r.admissions
	for r.ending.on && len(s.waiting) > 0 { // the notice of the close reaches only the gateways of members
		r.FinishApplication(now, s.waiting[0], nil, rooms.ErrNoRoom)
	}
	fresh := s.fresh
	s.fresh = nil
	return fresh
}

// FinishApplication handles the result of Application.Run.
func (r *Room) FinishApplication(now time.Time, app *Application, result []byte, err error) {
	if r.withdraw(app) && r.beginEvent(now) {
		app.done(result, err)
	}
}

// hasApplicants reports whether players are waiting for Kind.Admit.
func (r *Room) hasApplicants() bool { return r.admissions != nil && len(r.admissions.waiting) > 0 }

// awaitedSeats returns how many of the free seats waiting joins may take.
// Matchmaking must not offer those to others.
func (s *admissions) awaitedSeats(free int) int {
	if s == nil {
		return 0
	}
	return max(0, min(s.seatless, free))
}

// verdict is the result of Kind.Admit for an attach.
type verdict struct {
	from   wire.RoomID // with data, what Admit was given
	data   []byte
	result []byte
	err    error
}

// screen returns the result of Kind.Admit for a new member, whose Join would get
// data from the room from. If it returns false, the attach has been rejected, or
// is repeated with a verdict.
func (r *Room) screen(p Port, a peer.Attach, from wire.RoomID, data []byte, v *verdict) (result []byte, ok bool) {
	switch {
	case r.cfg.Kind.Admit == nil:
		return nil, true
	case v == nil || v.from != from || !bytes.Equal(v.data, data): // a later transfer may have replaced the seat
		r.applyToJoin(p, a, from, data)
	case v.err == nil:
		return v.result, true
	default:
		r.rejectApplicant(p, a, v.err)
	}
	return nil, false
}

func (r *Room) applyToJoin(p Port, a peer.Attach, from wire.RoomID, data []byte) {
	r.cancelJoins(func(app *Application) bool { return app.attach.Member == a.Member })
	a.Data, a.Claims = bytes.Clone(a.Data), bytes.Clone(a.Claims)
	v := &verdict{from: from, data: bytes.Clone(data)}
	who := rooms.Applicant{User: a.User, Claims: a.Claims, Data: data, From: string(from), Spectator: peer.IsSpectator(a.Member)}
	app, e := r.apply(who, func(result []byte, err error) {
		v.result, v.err = result, err
		r.attach(p, a, v)
	})
	if e != nil {
		stream.Refuse(p, a, e)
		return
	}
	if app.port, app.attach = p, &a; who.Spectator {
		return
	}
	if app.seatless = from == ""; app.seatless {
		r.admissions.seatless++
		r.listingNew = true
	} else if x, until := r.transfers.in.seatOf(a.Member), r.wall.Add(2*AdmitTimeout); x.until.Before(until) {
		x.until = until // the player has arrived in time; this covers the call and a retry's delay
	}
}

// cancelJoins withdraws the waiting joins that match. Their gateways still expect
// a response.
func (r *Room) cancelJoins(match func(*Application) bool) {
	if !r.hasApplicants() {
		return
	}
	for _, app := range slices.Clone(r.admissions.waiting) {
		if app.attach != nil && match(app) {
			r.withdraw(app)
			stream.Refuse(app.port, *app.attach, &wire.Error{Code: wire.CodeBusy, RetryMS: busyMS, Text: "the join was interrupted"})
		}
	}
}

// cancelJoin withdraws the waiting join of a connection that has closed.
func (r *Room) cancelJoin(p Port, w peer.Who) {
	r.cancelJoins(func(app *Application) bool {
		return app.port == p && app.attach.Member == w.Member && app.attach.Generation == w.Generation
	})
}

// cancelJoinsAt withdraws the waiting joins of a port that is gone.
func (r *Room) cancelJoinsAt(p Port) {
	r.cancelJoins(func(app *Application) bool { return app.port == p })
}

// rejectApplicant responds to an attach for which Kind.Admit has failed. A
// transferred or restored player is already in the game, and must not drop out
// because a service is briefly down. It retries for the grace period.
func (r *Room) rejectApplicant(p Port, a peer.Attach, err error) {
	e := r.admitRefusal(a.User, err)
	_, refused := errors.AsType[*rooms.Refusal](err)
	switch {
	case a.Why == peer.WhyJoin:
		stream.Refuse(p, a, e)
	case !refused && !errors.Is(err, rooms.ErrNoRoom) && r.admissions.failingFor(a.Member, r.wall) < r.cfg.Kind.Grace:
		stream.Refuse(p, a, errAdmitLater)
	default:
		r.refuseNew(p, a, wire.Refuse(wire.CodeRefused, e.Text))
	}
}

// failingFor records a failure of Admit for a member, and returns the time since
// its first.
func (s *admissions) failingFor(id wire.MemberID, now time.Time) time.Duration {
	if s.failing == nil {
		s.failing = new(recent.NewMap[wire.MemberID, time.Time](maxApplications))
	}
	since, ok := s.failing.Get(id)
	if !ok {
		s.failing.Put(id, now)
		return 0
	}
	return now.Sub(since)
}

var errAdmitLater = &wire.Error{Code: wire.CodeUnavailable, RetryMS: admitRetryMS, Text: "the room cannot check the player now"}

// admitRefusal converts an error of Kind.Admit for the client, and logs it unless
// it is a refusal.
func (r *Room) admitRefusal(user string, err error) *wire.Error {
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		return wire.Refuse(wire.CodeRefused, clip(refusal.Text))
	}
	if p, ok := errors.AsType[*Panic](err); ok {
		r.log.Error("Admit panicked", "user", user, "err", err, "stack", string(p.Stack))
	} else {
		r.log.Warn("Admit failed", "user", user, "err", redact.Quoted(err))
	}
	if errors.Is(err, ErrAdmitTimeout) || errors.Is(err, ErrAdmitBusy) {
		return errAdmitLater
	}
	return wire.Refuse(wire.CodeRefused, "the room rejected the join")
}

// setJoiner sets the result of Kind.Admit for the Join that is about to be called.
func (r *Room) setJoiner(m *member, result []byte) {
	if s := r.admissions; s != nil && s.failing != nil && m != nil {
		s.failing.Remove(m.id)
	}
	if len(result) > 0 || r.admissions != nil {
		s := r.ownAdmissions()
		s.joiner, s.result = m, result
	}
}

// Admitted implements rooms.Admitted.
func (m *member) Admitted() []byte {
	if s := m.room.admissions; s != nil && s.joiner == m && len(s.result) > 0 {
		return s.result
	}
	return nil
}
