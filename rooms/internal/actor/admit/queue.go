// Package admit holds joins back while the host calls the admit function.
//
// Waiting joins are neither saved nor journaled: if the instance ends, their
// gateways repeat them with the next one. Only the result is journaled, with the
// join.
package admit

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/redact"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxApplications = 1024 // per room; further joins are rejected as busy
	retryMS         = 1000
)

// Room is what a Queue needs of its room.
type Room interface {
	Wall() time.Time
	Log() *slog.Logger
	Closed() bool
	// Retry repeats an attach, which must pass v to Screen.
	Retry(p stream.Port, a peer.Attach, v *Verdict)
	// Dismiss rejects a transferred or restored player permanently.
	Dismiss(p stream.Port, a peer.Attach, e *wire.Error)
	// HoldSeat extends the reservation of a transferred player.
	HoldSeat(id wire.MemberID, until time.Time)
	// SeatsChanged reports a change of Seatless.
	SeatsChanged()
}

// Queue holds the applications of one instance of a room. It is not safe for
// concurrent use.
type Queue struct {
	room Room
	id   wire.RoomID
	kind *rooms.Kind

	waiting  []*Application
	fresh    []*Application // not yet passed to the host
	seatless int            // waiting joins without a reserved seat
	groups   map[GroupID]*Group
	// failing records since when Admit has failed for transferred and restored
	// players. It is nil until needed.
	failing *recent.Map[wire.MemberID, time.Time]
}

// NewQueue returns an empty queue for the room id.
func NewQueue(room Room, id wire.RoomID, kind *rooms.Kind) *Queue {
	return &Queue{room: room, id: id, kind: kind}
}

// Len returns the number of applications without a result.
func (q *Queue) Len() int { return len(q.waiting) }

// Seatless returns how many waiting joins need a free seat.
func (q *Queue) Seatless() int { return q.seatless }

// apply asks the host to call the admit function. done is called in a later event, unless
// the application is withdrawn or the instance ends first.
func (q *Queue) apply(who rooms.Applicant, done func(result []byte, err error)) (*Application, *wire.Error) {
	if len(q.waiting) >= maxApplications {
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: retryMS, Text: "too many players are waiting to be admitted"}
	}
	who.Room, who.Data = string(q.id), bytes.Clone(who.Data)
	who.Claims, who.Address, who.Guest = peer.CutClient(bytes.Clone(who.Claims))
	app := &Application{admit: FuncOf(q.kind), who: who, done: done}
	q.waiting, q.fresh = append(q.waiting, app), append(q.fresh, app)
	return app, nil
}

// withdraw ends an application without calling its function. It returns false if
// the application has already ended.
func (q *Queue) withdraw(app *Application) bool {
	i := slices.Index(q.waiting, app)
	if i < 0 {
		return false
	}
	q.waiting = slices.Delete(q.waiting, i, i+1)
	q.fresh = slices.DeleteFunc(q.fresh, func(other *Application) bool { return other == app })
	if app.seatless {
		q.seatless--
		q.room.SeatsChanged()
	}
	if app.Cancel != nil {
		app.Cancel()
	}
	return true
}

// Applications returns the new applications. The host runs each, and its result
// goes to Finish.
func (q *Queue) Applications() []*Application {
	fresh := q.fresh
	q.fresh = nil
	return fresh
}

// Finish handles the result of Application.Run.
func (q *Queue) Finish(app *Application, result []byte, err error) {
	if q.withdraw(app) {
		app.done(result, err)
	}
}

// Flush ends a batch of events. It drops the results of groups whose offers were
// not repeated in time, and rejects the applicants of a closed room.
func (q *Queue) Flush() {
	if len(q.groups) == 0 {
		q.groups = nil // even an empty map costs a cache miss
	}
	for id, g := range q.groups {
		if g.until.Before(q.room.Wall()) {
			q.stop(g)
			delete(q.groups, id)
		}
	}
	for len(q.waiting) > 0 && q.room.Closed() { // the notice of the close reaches only the gateways of members
		q.Finish(q.waiting[0], nil, rooms.ErrNoRoom)
	}
}

var errLater = &wire.Error{Code: wire.CodeUnavailable, RetryMS: retryMS, Text: "the room cannot check the player now"}

// refusal converts an error of the admit function for the client, and logs it unless it
// is a refusal.
func (q *Queue) refusal(user string, err error) *wire.Error {
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		return wire.Refuse(wire.CodeRefused, stream.Reason(refusal.Text))
	}
	if p, ok := errors.AsType[*panics.Error](err); ok {
		q.room.Log().Error("Admit panicked", "user", user, "err", err, "stack", string(p.Stack))
	} else {
		q.room.Log().Warn("Admit failed", "user", user, "err", redact.Quoted(err))
	}
	if errors.Is(err, ErrTimeout) || errors.Is(err, ErrBusy) {
		return errLater
	}
	return wire.Refuse(wire.CodeRefused, "the room rejected the join")
}
