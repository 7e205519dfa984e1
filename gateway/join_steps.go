package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// This file takes the steps of a request's join.Plan.

// attachPoll paces a join that waits for the response to an earlier attach of the same member.
var attachPoll = retry.Backoff{Initial: 20 * time.Millisecond, Max: 20 * time.Millisecond}

// followPlan gets the request a seat, or returns the error for its client.
func (q *request) followPlan() *wire.Error {
	plan := join.NewPlan(join.Request{
		Lookup: q.lookup, User: q.c.id.User, Member: q.member, Seat: q.seat, Resumes: q.why == peer.WhyResume, Repeatable: q.repeatable,
		Barred: q.barred, NeedsPlace: q.waits, SearchesFirst: q.waits && q.maySearch(), SentTo: q.room, Names: joinNames{q.c.g},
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
		case join.Locate:
			outcome = q.locate(ctx, &step)
		case join.Attach:
			outcome = q.attach(ctx, &step)
		case join.AwaitSent:
			outcome = q.await(ctx, &step, q.sent)
		case join.Pause:
			retry.Sleep(ctx, step.Backoff.Delay(step.Round))
			outcome = join.Outcome{}
		case join.Finish:
			q.stop()
			return q.conclude(&step)
		}
		outcome.Expired, outcome.Transferred = ctx.Err() != nil, q.transfer != nil
	}
}

// conclude takes the step join.Finish.
func (q *request) conclude(step *join.Step) *wire.Error {
	q.lookup.Room, q.member = step.Lookup.Room, step.Member
	if step.Err != nil {
		return q.forClient(step.Err)
	}
	if q.barred != nil || q.waits { // a player who has found her own seat has not passed Config.Gate
		q.c.mu.Lock()
		defer q.c.mu.Unlock()
		q.c.playLocked()
	}
	return nil
}

// failure returns the outcome of a step that has failed. Only a *wire.Error is a response.
func failure(step *join.Step, err error, why reason.Code) join.Outcome {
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
		o.Result = step.ResultOf(o.Err, why)
	}
	return o
}

// seatDirectory is a Directory that finds a player's seats, as directory.Resolver does.
type seatDirectory interface {
	FindSeats(ctx context.Context, q directory.SeatQuery) (rooms []wire.RoomID, complete bool)
}

var _ seatDirectory = (*directory.Resolver)(nil)

func (q *request) findSeats(ctx context.Context, step *join.Step) join.Outcome {
	d, ok := q.c.g.cfg.Directory.(seatDirectory)
	if !ok {
		return join.Outcome{Result: join.Succeeded}
	}
	l := &step.Lookup
	query := directory.SeatQuery{
		Kind: l.Room.Kind(), Filter: l.Filter, User: q.c.id.User, Member: step.Member, Reclaim: step.Seat.Has(peer.SeatReclaim),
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

func (q *request) checkKind(ctx context.Context, step *join.Step) join.Outcome {
	if d, ok := q.c.g.cfg.Directory.(perUserDirectory); ok {
		switch perUser, err := d.PerUser(ctx, step.Lookup.Room.Kind()); {
		case perUser:
			return join.Outcome{Result: join.PerUser}
		case err != nil:
			return failure(step, err, reason.None)
		}
	}
	return join.Outcome{Result: join.Succeeded}
}

func (q *request) locate(ctx context.Context, step *join.Step) join.Outcome {
	g, lookup := q.c.g, step.Lookup
	if lookup.Mode != wire.ModeAny {
		lookup.After = max(lookup.After, g.routes.passedEpoch(lookup.Room))
	}
	var err error
	if q.room, err = g.cfg.Directory.Resolve(ctx, lookup); err != nil {
		e := wire.CodeOf(err) // the directory has made its own retries
		return join.Outcome{Result: step.ResultOf(e, reason.None), Err: e, Ended: lookup.After}
	}
	if q.host, err = g.hosts.dial(ctx, q.room); err != nil {
		return join.Outcome{Result: join.Unreachable, Err: wire.CodeOf(err), At: q.room, Ended: lookup.After}
	}
	return join.Outcome{Result: join.Succeeded, At: q.room, Ended: lookup.After}
}

// newJoin returns a join with a new session.
func (q *request) newJoin(step *join.Step) *pendingJoin {
	s := &session{
		conn: q.c, member: step.Member, data: string(q.data), invited: q.invited,
		generation: q.generation, incarnation: q.incarnation, at: q.at,
	}
	if q.state != (wire.StatePosition{}) {
		s.synced = &clientState{last: q.state}
	}
	return &pendingJoin{
		session: s, ref: q.ref, why: q.why, tokenEpoch: q.tokenEpoch, tentative: step.Tentative, creates: step.Lookup.Make.ByPlayer(),
		seat: step.Seat, answer: make(chan *wire.Error, 1),
	}
}

func (q *request) attach(ctx context.Context, step *join.Step) join.Outcome {
	j := q.newJoin(step)
	var err error
	for range attachPoll.Attempts(ctx) {
		if err = q.joinRoute(j); !errors.Is(err, errAttachPending) {
			break
		}
	}
	if err != nil {
		return q.attachFailed(step, err, reason.None)
	}
	return q.await(ctx, step, j)
}

// await waits for the host's response to a join.
func (q *request) await(ctx context.Context, step *join.Step, j *pendingJoin) join.Outcome {
	s := j.session
	select {
	case e := <-j.answer:
		if e != nil {
			q.c.removeSession(s)
			o := q.attachFailed(step, e, j.reason)
			q.transfer, o.Offered = j.transfer, j.offered
			return o
		}
	case <-ctx.Done():
		if attached := s.abandon(j.answer); !attached {
			return failure(step, ctx.Err(), reason.None)
		}
	}
	q.c.countSession(s, q)
	return join.Outcome{Result: join.Succeeded}
}

// attachFailed is like failure, and keeps other requests from a location that has proved wrong.
func (q *request) attachFailed(step *join.Step, err error, why reason.Code) join.Outcome {
	o := failure(step, err, why)
	if o.Result == join.NotThere || o.Result == join.RoomLeft {
		q.c.g.cfg.Directory.Forget(q.room.Room, q.room.Epoch)
	}
	return o
}

// joinRoute adds the session to the connection and to the room's route, and sends its attach.
func (q *request) joinRoute(j *pendingJoin) error {
	r, err := q.c.g.routes.lock(q.room.Room)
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
