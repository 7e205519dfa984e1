package routing

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Request is a join or resume. Once it has started, it runs in its own goroutine, except as in join_direct.go, and only its
// Admission may read it.
type Request struct {
	Client    *Client
	Admission Admission
	Ref       uint32 // of the client's frame
	Lookup    directory.Request
	Began     time.Time // Limits.JoinWithin counts from it

	Repeatable bool // the client has sent an ID
	Seat       peer.SeatFlags
	Barred     *wire.Error // why the join cannot have a new seat, or nil
	Waits      bool        // it needs Admission.AwaitPlace
	Ticketed   bool        // a ticket may have restricted Lookup, so it needs the directory

	Codes func(n int) string // as in join.Request

	// Fields of the future session.
	Why         peer.Why
	Member      wire.MemberID
	Generation  wire.Generation
	TokenEpoch  wire.Epoch       // 0 for a join
	Incarnation wire.Incarnation // 0 for a join that takes any
	At          wire.Position
	Data        []byte
	State       wire.StatePosition // the last shared state that the client has
	Invited     bool               // see resumetoken.Token

	router   *Router
	resumes  wire.RoomID        // empty for a join; unlike Lookup, it is static
	sent     *pendingJoin       // of a direct join
	room     directory.Location // where that was sent, or what the last lookup has found
	host     *hostLink          // of the last lookup
	transfer *peer.Led          // set if the room has transferred the member

	mu       sync.Mutex
	canceled bool               // guarded by mu
	stop     context.CancelFunc // of run, or nil; guarded by mu

	next *Request // in Client.requests; guarded by Client.mu
}

// Admission applies the gateway's limits to a Request that has started.
type Admission interface {
	// MaySearch reports whether a join that must wait for a place may first look for its player's own seat.
	MaySearch() bool
	// AwaitPlace waits until the client may play, or returns why it may not.
	AwaitPlace(ctx context.Context) *wire.Error
	// Finish is called once. The client has its seat, or has been told where it was transferred, unless there is an error.
	// It may be called with a route's lock held.
	Finish(transferred bool, e *wire.Error)
}

// Add counts a request towards its client's rooms. Unless it returns an error, Start or Withdraw must follow.
func (rt *Router) Add(q *Request) *wire.Error {
	q.router = rt
	if q.Why == peer.WhyResume {
		q.resumes = q.Lookup.Room
	}
	return q.Client.addRequest(q, rt.limits.Rooms)
}

// Withdraw undoes Add.
func (q *Request) Withdraw() { q.Client.removeRequest(q) }

// Start starts a request without blocking. It returns false if the gateway has stopped; Withdraw must then follow.
func (q *Request) Start() bool {
	return (!q.Waits && q.joinDirectly()) || q.router.group.SpawnReused(q.run)
}

func (q *Request) run() {
	e := q.followPlan()
	q.Client.removeRequest(q)
	if e == nil || q.transfer == nil {
		q.Admission.Finish(false, e)
		return
	}
	q.Client.SendNow(socket.Encode(q.Client.transferFrame(q.Ref, 0, q.Member, *q.transfer, string(q.Data))))
	q.Admission.Finish(true, nil)
}

// startTimeout returns a context that is done JoinWithin after q.Began, or when the request is canceled. It ends the
// previous one, and the caller must call q.stop for the last.
func (q *Request) startTimeout() context.Context {
	ctx, stop := context.WithDeadline(q.router.group.Context(), q.Began.Add(q.router.limits.JoinWithin))
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stop != nil {
		q.stop()
	}
	q.stop = stop
	if q.canceled {
		stop()
	}
	return ctx
}

// cancel makes the request time out now.
func (q *Request) cancel() {
	q.mu.Lock()
	if q.canceled = true; q.stop != nil {
		q.stop()
	}
	q.mu.Unlock()
	if q.router.routes.direct.take(q) {
		q.continueInGoroutine()
	}
}

// transient reports whether an error leaves the membership intact, so that a retry may succeed.
func transient(c wire.Code) bool { return c >= 200 && c < 300 }
