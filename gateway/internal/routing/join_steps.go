package routing

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// This file takes the steps of a request's join.Plan.

// attachPoll paces a join that waits for the response to an earlier attach of the same member.
var attachPoll = retry.Backoff{Initial: 20 * time.Millisecond, Max: 20 * time.Millisecond}

// followPlan gets the request a seat, or returns why not.
func (q *Request) followPlan() *wire.Error {
	plan := join.NewPlan(join.Request{
		Lookup: q.Lookup, User: q.Client.user(), Member: q.Member, Seat: q.Seat, Resumes: q.Why == peer.WhyResume, Repeatable: q.Repeatable,
		Barred: q.Barred, NeedsPlace: q.Waits, SearchesFirst: q.Waits && q.Admission.MaySearch(), SentTo: q.room, Names: q.router.cfg.Names,
		Codes: q.Codes,
	})
	ctx := q.startTimeout()
	var outcome join.Outcome
	for step := plan.First(time.Now()); ; step = plan.Next(time.Now(), outcome) {
		switch step.Do {
		case join.AwaitPlace:
			outcome = q.awaitPlace()
			ctx = q.startTimeout()
		case join.FindSeats:
			outcome = q.findSeats(ctx, &step)
		case join.CheckKind:
			outcome = q.checkKind(ctx, &step)
		case join.CheckCodes:
			outcome = q.checkCodes(ctx, &step)
		case join.Locate:
			outcome = q.locate(ctx, &step)
		case join.Attach:
			outcome = q.attach(ctx, &step)
		case join.AwaitSent:
			outcome = q.await(ctx, q.sent)
		case join.Pause:
			retry.Sleep(ctx, step.Backoff.Delay(step.Round))
			outcome = join.Outcome{}
		case join.Finish:
			q.stop()
			q.Lookup.Room, q.Member = step.Lookup.Room, step.Member
			return step.Err
		}
		outcome.Expired, outcome.Transferred = ctx.Err() != nil, q.transfer != nil
	}
}

// awaitPlace waits until the client is admitted. The join's timeout starts afterwards.
func (q *Request) awaitPlace() join.Outcome {
	q.Began = time.Now() // it may have searched for its seat
	e := q.Admission.AwaitPlace(q.startTimeout())
	q.Began = time.Now()
	if e != nil {
		return join.Outcome{Result: join.Rejected, Err: e}
	}
	return join.Outcome{Result: join.Succeeded}
}

// failure returns the outcome of a step that has failed. Only a *wire.Error is a response.
func failure(err error, why reason.Code) join.Outcome {
	o := join.Outcome{Err: wire.CodeOf(err)}
	_, responded := errors.AsType[*wire.Error](err)
	switch {
	case errors.Is(err, errRoomLeft):
		o.Result = join.RoomLeft
	case errors.Is(err, errStaleLocation):
		o.Result = join.NotThere
	case errors.Is(err, errLinkBroke), !responded:
		o.Result = join.Unanswered
	default:
		o.Result = join.ResultOf(o.Err, why)
	}
	return o
}

// seatDirectory is a Directory that finds a player's seats, as directory.Resolver does.
type seatDirectory interface {
	FindSeats(ctx context.Context, q directory.SeatQuery) (rooms []wire.RoomID, complete bool)
}

var _ seatDirectory = (*directory.Resolver)(nil)

func (q *Request) findSeats(ctx context.Context, step *join.Step) join.Outcome {
	d, ok := q.router.cfg.Directory.(seatDirectory)
	if !ok {
		return join.Outcome{Result: join.Succeeded}
	}
	l := &step.Lookup
	query := directory.SeatQuery{
		Kind: l.Room.Kind(), Filter: l.Filter, User: q.Client.user(), Member: step.Member, Reclaim: step.Seat.Has(peer.SeatReclaim),
	}
	if l.Mode != wire.ModeAny {
		query.Name = l.Room.Name()
	}
	rooms, complete := d.FindSeats(ctx, query)
	if !complete {
		return join.Outcome{Result: join.Incomplete, Rooms: rooms}
	}
	return join.Outcome{Result: join.Succeeded, Rooms: rooms}
}

// perUserDirectory is a Directory that knows the kinds with one room per user, as directory.Resolver does.
type perUserDirectory interface {
	PerUser(ctx context.Context, kind string) (bool, error)
}

var _ perUserDirectory = (*directory.Resolver)(nil)

func (q *Request) checkKind(ctx context.Context, step *join.Step) join.Outcome {
	if d, ok := q.router.cfg.Directory.(perUserDirectory); ok {
		switch perUser, err := d.PerUser(ctx, step.Lookup.Room.Kind()); {
		case perUser:
			return join.Outcome{Result: join.PerUser}
		case err != nil:
			return failure(err, reason.None)
		}
	}
	return join.Outcome{Result: join.Succeeded}
}

// codeDirectory is a Directory that knows the kinds with codes, as directory.Resolver does.
type codeDirectory interface {
	HasCodes(ctx context.Context, kind string) (bool, error)
}

func (q *Request) checkCodes(ctx context.Context, step *join.Step) join.Outcome {
	if d, ok := q.router.cfg.Directory.(codeDirectory); ok {
		switch hasCodes, err := d.HasCodes(ctx, step.Lookup.Room.Kind()); {
		case hasCodes:
			return join.Outcome{Result: join.HasCodes}
		case err != nil:
			return failure(err, reason.None)
		}
	}
	return join.Outcome{Result: join.Succeeded}
}

func (q *Request) locate(ctx context.Context, step *join.Step) join.Outcome {
	rt, lookup := q.router, step.Lookup
	if lookup.Mode != wire.ModeAny {
		lookup.After = max(lookup.After, rt.routes.passedEpoch(lookup.Room))
	}
	var err error
	if q.room, err = rt.cfg.Directory.Resolve(ctx, lookup); err != nil {
		e := wire.CodeOf(err) // the directory has made its own retries
		if lookup.MayHaveSeat(e) {
			return join.Outcome{Result: join.MayHaveSeat, Err: e, Ended: lookup.After}
		}
		return join.Outcome{Result: join.ResultOf(e, reason.None), Err: e, Ended: lookup.After}
	}
	if q.host, err = rt.hosts.dial(ctx, q.room); err != nil {
		return join.Outcome{Result: join.Unreachable, Err: wire.CodeOf(err), At: q.room, Ended: lookup.After}
	}
	return join.Outcome{Result: join.Succeeded, At: q.room, Ended: lookup.After}
}

// newJoin returns a join with a new session.
func (q *Request) newJoin(step *join.Step) *pendingJoin {
	s := &session{
		conn: q.Client, member: step.Member, data: string(q.Data), invited: q.Invited,
		generation: q.Generation, incarnation: q.Incarnation, at: q.At,
	}
	if q.State != (wire.StatePosition{}) {
		s.synced = &clientState{last: q.State}
	}
	var settings peer.Digest
	if made := q.Lookup.Make; made.ByPlayer() {
		settings = peer.DigestOf(made.Settings)
	}
	return &pendingJoin{
		session: s, ref: q.Ref, why: q.Why, tokenEpoch: q.TokenEpoch, tentative: step.Tentative, creates: step.Lookup.Make.ByPlayer(),
		seat: step.Seat, settings: settings, answer: make(chan *wire.Error, 1),
	}
}

func (q *Request) attach(ctx context.Context, step *join.Step) join.Outcome {
	j := q.newJoin(step)
	var err error
	for range attachPoll.Attempts(ctx) {
		if err = q.joinRoute(j); !errors.Is(err, errAttachPending) {
			break
		}
	}
	if err != nil {
		return q.attachFailed(err, reason.None)
	}
	return q.await(ctx, j)
}

// await waits for the host's response to a join.
func (q *Request) await(ctx context.Context, j *pendingJoin) join.Outcome {
	s := j.session
	select {
	case e := <-j.answer:
		if e != nil {
			q.Client.removeSession(s)
			o := q.attachFailed(e, j.reason)
			q.transfer, o.Offered = j.transfer, j.offered
			return o
		}
	case <-ctx.Done():
		if attached := s.abandon(j.answer); !attached {
			return failure(ctx.Err(), reason.None)
		}
	}
	q.Client.countSession(s, q)
	return join.Outcome{Result: join.Succeeded}
}

// attachFailed is like failure, and keeps other requests from a location that has proved wrong.
func (q *Request) attachFailed(err error, why reason.Code) join.Outcome {
	o := failure(err, why)
	if o.Result == join.NotThere || o.Result == join.RoomLeft {
		q.router.cfg.Directory.Forget(q.room.Room, q.room.Epoch)
	}
	return o
}

// joinRoute adds the session to the connection and to the room's route, and sends its attach.
func (q *Request) joinRoute(j *pendingJoin) error {
	r, err := q.router.routes.lock(q.room.Room)
	if err != nil {
		return err
	}
	defer r.mu.Unlock()
	defer r.retireIfEmptyLocked()
	if err := r.bindLocked(q.host, q.room); err != nil {
		return err
	}
	r.allowDirectJoinsLocked(q)
	return r.addJoinLocked(j)
}

// abandon stops waiting for the host's response. It returns true if the session was attached just before.
func (s *session) abandon(answer <-chan *wire.Error) bool {
	s.route.mu.Lock()
	defer s.route.mu.Unlock()
	if s.state == joining {
		s.route.abandonJoinLocked(s)
		s.conn.removeSession(s)
		return false
	}
	if e := <-answer; e != nil {
		s.conn.removeSession(s)
		return false
	}
	return true
}
