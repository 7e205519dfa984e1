package leaderboard

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const (
	maxMembers       = 2000 // so that they fit in a checkpoint, beside the pending queries
	maxPending       = 2048 // entries that the pending queries ask for, plus one for each
	maxMemberQueries = 4
	maxRound         = 200 // weight of the queries that share a round
	// maxProbeBytes limits the probes in flight, so that the outbox has room for the backend's commands.
	maxProbeBytes = 96 << 10

	refreshInterval = 500 * time.Millisecond // at least, between two reads of the top
	retryInterval   = 5 * time.Second        // after one has failed
)

// Names of timers.
const (
	refreshTimer = "refresh"
	seasonTimer  = "season"
)

// Top is the shared state of the main room: the first entries of the current season. It
// follows the scores within about half a second.
type Top struct {
	Season  Season
	Entries []Entry
}

// front is the handler of the main room. A message costs far more than a probe in it, so the queries
// that are waiting share a round, with one message for each shard.
type front struct {
	rooms.Base
	board *Board
	state struct {
		Top        Top
		Size       int       // Board.topSize at the last refresh
		Stale      bool      // the top has changed since that began
		Refreshing bool      // one of Jobs is a refresh
		NotBefore  time.Time // of the next refresh

		Jobs       []*job // oldest first
		InRound    int    // the first so many jobs are in the current round
		Next       int    // the next shard to ask in it
		ProbeBytes int    // estimated size of its messages in flight
	}
}

// job is a query in progress.
type job struct {
	Response rooms.ResponseID // "" for a refresh of the top
	Member   rooms.MemberID   // who has asked, or 0
	Search   search
	Err      string // why it has failed
}

// topChanged is a shard's message to the main room; see probes.Watch.
type topChanged struct{}

func (f *front) State() any         { return &f.state }
func (f *front) Shared() rooms.View { return &f.state.Top }

// topSize returns Config.Top, negated if the board is ascending. A stored top of another size is out of date.
func (b *Board) topSize() int {
	if b.config.Ascending {
		return -b.config.Top
	}
	return b.config.Top
}

// Start reads the top if the stored one may be wrong. A room that an operator has edited or restored starts as Moved.
func (f *front) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Moved {
		r.SetTimer(seasonTimer, 0)
	} else {
		f.followConfig(r)
	}
}

func (f *front) join(r rooms.Room, _ rooms.Member, _ []byte) error {
	f.followConfig(r)
	return nil
}

// followConfig reads the top in a new room, and after a build has changed its size or its order.
func (f *front) followConfig(r rooms.Room) {
	if f.state.Size != f.board.topSize() {
		r.SetTimer(seasonTimer, 0)
	}
}

func (f *front) request(r rooms.Room, m rooms.Member, q Query) (Result, error) {
	if q.Top == 0 && q.Around == "" && q.Users == nil {
		if q.Around = m.User(); q.Around == "" {
			return Result{}, refuse("anonymous players have no rank")
		}
	}
	return Result{}, f.accept(r, m.ID(), q)
}

func (f *front) query(r rooms.Room, _ string, q Query) (Result, error) {
	return Result{}, f.accept(r, 0, q)
}

// accept defers the response to a query, and starts its search.
func (f *front) accept(r rooms.Room, member rooms.MemberID, q Query) error {
	f.followConfig(r)
	s, err := f.board.newSearch(q)
	if err != nil {
		return err
	}
	if s.Query.Season, err = f.board.config.Seasons.resolve(q.Season, r.Now()); err != nil {
		return err
	}
	pending, own := s.size(), 0
	for _, j := range f.state.Jobs {
		if pending += j.Search.size(); member != 0 && j.Member == member {
			own++
		}
	}
	if pending > maxPending || own >= maxMemberQueries {
		return errBusy
	}
	f.start(r, &job{Response: rooms.Defer(r), Member: member, Search: s})
	return nil
}

var (
	errBusy        = rooms.Refuse("the leaderboard is busy: try again")
	errUnavailable = rooms.Refuse("the leaderboard is unavailable")
)

// size counts toward maxPending.
func (s *search) size() int { return 1 + len(s.Query.Users) + s.Query.Above + s.Query.Below }

// weight counts toward maxRound. It bounds the search's share of a message and of its reply.
func (s *search) weight() int {
	n := s.size()
	for _, user := range s.Query.Users {
		n += len(user) / 32
	}
	return n
}

func (f *front) start(r rooms.Room, j *job) {
	f.state.Jobs = append(f.state.Jobs, j)
	f.proceed(r)
}

// proceed sends the messages that fit. When a round has all its answers, it starts the next one.
func (f *front) proceed(r rooms.Room) {
	for s := &f.state; len(s.Jobs) > 0; f.endRound(r) {
		if s.InRound == 0 {
			for weight := 0; s.InRound < len(s.Jobs); s.InRound++ {
				if weight += s.Jobs[s.InRound].Search.weight(); weight > maxRound && s.InRound > 0 {
					break
				}
			}
		}
		for ; s.Next < len(f.board.shards) && s.ProbeBytes < maxProbeBytes; s.Next++ {
			f.send(r, s.Next)
		}
		if s.ProbeBytes > 0 {
			return
		}
	}
}

// send sends a shard the round's probes for it, if there are any.
func (f *front) send(r rooms.Room, shard int) {
	msg := probes{Shard: shard, Size: 64}
	for i, j := range f.state.Jobs[:f.state.InRound] {
		if p, asks := j.Search.probe(f.board, shard); asks && j.Err == "" {
			p.Job, msg.Watch = i, msg.Watch || j.Response == ""
			msg.All, msg.Size = append(msg.All, p), msg.Size+32+40*len(p.Count)
			for _, user := range p.Find {
				msg.Size += len(user) + 3
			}
		}
	}
	if len(msg.All) == 0 {
		return
	}
	if err := rooms.Send(r, f.board.shards[shard], msg); err != nil {
		f.take(r, msg, nil, err)
		return
	}
	f.state.ProbeBytes += msg.Size
}

func (f *front) probed(r rooms.Room, _ string, sent probes, answers []answer, err error) {
	f.state.ProbeBytes -= sent.Size
	f.take(r, sent, answers, err)
	f.proceed(r)
}

// take passes the outcome of a message to its jobs.
func (f *front) take(r rooms.Room, sent probes, answers []answer, err error) {
	switch {
	case errors.Is(err, rooms.ErrOutboxFull):
		err = errBusy
	case err != nil:
		r.Log().Error("shard of the leaderboard cannot be read", "shard", sent.Shard, "err", err)
		err = errUnavailable
	case len(answers) != len(sent.All): // the reply was emptied
		err = errTooLarge
	}
	for i, p := range sent.All {
		j, err := f.state.Jobs[p.Job], err
		if err == nil {
			err = j.Search.take(sent.Shard, answers[i])
		}
		if err != nil {
			j.Err = err.Error()
		}
	}
}

// endRound delivers the outcomes of the round's jobs, and keeps those that need another round.
func (f *front) endRound(r rooms.Room) {
	s := &f.state
	var again []*job
	for _, j := range s.Jobs[:s.InRound] {
		switch {
		case j.Err != "":
			f.deliver(r, j, Result{}, rooms.Refuse(j.Err))
		case j.Search.advance():
			f.deliver(r, j, j.Search.result(f.board), nil)
		default:
			again = append(again, j)
		}
	}
	s.Jobs, s.InRound, s.Next = append(again, s.Jobs[s.InRound:]...), 0, 0
}

func (f *front) deliver(r rooms.Room, j *job, result Result, err error) {
	if j.Response == "" {
		f.refreshed(r, result, err)
	} else if rooms.Respond(r, j.Response, result, err) != nil {
		_ = rooms.Respond(r, j.Response, nil, errTooLarge) // fails only if the member has left
	}
}

func (f *front) changed(r rooms.Room, _ string, _ topChanged) (any, error) {
	f.state.Stale = true
	f.schedule(r)
	return nil, nil
}

func (f *front) schedule(r rooms.Room) {
	if s := &f.state; s.Stale && !s.Refreshing {
		r.SetTimer(refreshTimer, max(0, s.NotBefore.Sub(r.Now())))
	}
}

// Timer starts a refresh of the top. That of an ended season is cleared at once.
func (f *front) Timer(r rooms.Room, _ string) {
	s, season := &f.state, f.board.Season(r.Now())
	if s.Top.Season.Number != season.Number {
		s.Top = Top{Season: season}
	}
	if !season.Ends.IsZero() {
		r.SetTimer(seasonTimer, season.Ends.Sub(r.Now()))
	}
	if s.Stale = s.Refreshing; s.Refreshing {
		return
	}
	s.Refreshing, s.Size, s.NotBefore = true, f.board.topSize(), r.Now().Add(refreshInterval)
	f.start(r, &job{Search: f.board.plan(Query{Season: season.Number, Top: f.board.config.Top})})
}

func (f *front) refreshed(r rooms.Room, result Result, err error) {
	s := &f.state
	if s.Refreshing = false; err != nil {
		r.Log().Warn("top of the leaderboard was not read: retrying", "err", err)
		s.Stale, s.NotBefore = true, r.Now().Add(retryInterval)
	} else if result.Season.Number == s.Top.Season.Number {
		s.Top.Entries = result.Entries
	}
	f.schedule(r)
}

// deleteUser hides a user at once. Its shard causes the refresh that corrects the ranks.
func (f *front) deleteUser(_ rooms.Room, d rooms.UserDeleted) (any, error) {
	f.state.Top.Entries = slices.DeleteFunc(f.state.Top.Entries, func(e Entry) bool { return e.User == d.User })
	return nil, nil
}

// forward passes a command of the backend on to its shard. If that refuses it, the room logs the error.
func forward[C change](f *front, r rooms.Room, c C) (any, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	err := rooms.Send(r, f.board.Shard(c.user()), c)
	if errors.Is(err, rooms.ErrOutboxFull) {
		err = errBusy
	}
	return nil, err
}
