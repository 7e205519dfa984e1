package leaderboard

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

const (
	maxMembers       = 2000 // so that they fit in a checkpoint, beside the pending queries
	maxPending       = 2048 // entries that the pending queries ask for, plus one for each
	maxMemberQueries = 4
	maxReading       = 200 // weight of the queries that share a reading

	refreshInterval = 500 * time.Millisecond // at least, between two reads of the top
	retryInterval   = 5 * time.Second        // after one has failed; also the time that a reading may take
)

// Names of timers.
const (
	refreshTimer = "refresh"
	seasonTimer  = "season"
	retryTimer   = "retry"
	copiesTimer  = "copies"
)

// Top is the shared state of the main room: the first entries of the current season. It
// follows the scores within about half a second.
type Top struct {
	Season  Season
	Entries []Entry
}

// front is the handler of the main room. It saves the queries that wait, and answers the oldest of them in one reading, of which
// nothing is stored. A reading that has not ended within retryInterval starts again.
type front struct {
	rooms.Base
	board  *Board  `cbor:"-"`
	copies *copies `cbor:"-"`
	state  struct {
		Top       Top
		Size      int       // Board.topSize at the last refresh
		Stale     bool      // the top has changed since that began
		NotBefore time.Time // of the next refresh
		Jobs      []*job    // oldest first
	}
	// A room that has lost it starts a new reading.
	reading struct {
		began int64 // Unix milliseconds
		jobs  int   // the first so many are in it
	} `cbor:"-"`
}

// job is a query in progress.
type job struct {
	Response rooms.ResponseID // "" for a refresh of the top
	Member   rooms.MemberID   // who has asked, or 0
	Search   search
}

func (j *job) isRefresh() bool { return j.Response == "" }

// topChanged is a shard's message to the main room; see probes.Watch. A shard that may have a copy sends it for any change.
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

// Start reads the top, because the stored one may be wrong, and to get the copies.
func (f *front) Start(r rooms.Room, _ rooms.Start) {
	r.SetTimer(seasonTimer, 0)
	r.SetTimer(copiesTimer, copiesFor)
	f.read(r)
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

// accept defers the response to a query, and starts its search, unless the copies have all that it needs.
func (f *front) accept(r rooms.Room, member rooms.MemberID, q Query) error {
	f.followConfig(r)
	s, err := f.board.newSearch(q)
	if err != nil {
		return err
	}
	if s.Query.Season, err = f.board.config.Seasons.resolve(q.Season, r.Now()); err != nil {
		return err
	}
	if f.copies.len() == len(f.board.shards) {
		o := f.board.search(context.Background(), f.copies.before(nil, f.board, r.Now()), []search{s}, false)[0]
		f.deliver(r, &job{Response: rooms.Defer(r)}, o.result, o.err)
		return nil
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

// weight counts toward maxReading. It bounds the search's share of a message and of its reply.
func (s *search) weight() int {
	n := s.size()
	for _, user := range s.Query.Users {
		n += len(user) / 32
	}
	return n
}

func (f *front) start(r rooms.Room, j *job) {
	if f.state.Jobs = append(f.state.Jobs, j); f.reading.jobs == 0 {
		f.read(r)
	}
}

// read starts a reading for the oldest jobs, if there are any. It takes the place of the current one.
func (f *front) read(r rooms.Room) {
	next := reading{board: f.board, copies: f.copies, began: r.Now().UnixMilli()}
	weight := 0
	for _, j := range f.state.Jobs {
		if weight += j.Search.weight(); weight > maxReading && len(next.searches) > 0 {
			break
		}
		next.responses, next.searches = append(next.responses, j.Response), append(next.searches, j.Search.anew())
		next.refreshes = next.refreshes || j.isRefresh()
	}
	if f.reading.began, f.reading.jobs = next.began, len(next.searches); f.reading.jobs > 0 {
		r.SetTimer(retryTimer, retryInterval)
		r.(route.Reader).StartReading(next.run)
	}
}

// searched ends a job. A lookup may be repeated, and may come from a reading that has been replaced.
func (f *front) searched(r rooms.Room, _ string, in searched) (any, error) {
	s := &f.state
	i := slices.IndexFunc(s.Jobs[:f.reading.jobs], func(j *job) bool { return j.Response == in.Response })
	if in.Began != f.reading.began || i < 0 {
		return nil, nil
	}
	var err error
	if in.Failure != "" {
		r.Log().Error("shard of the leaderboard cannot be read", "err", in.Failure)
		err = errUnavailable
	} else if in.Refusal != "" {
		err = rooms.Refuse(in.Refusal)
	}
	j := s.Jobs[i]
	s.Jobs = slices.Delete(s.Jobs, i, i+1)
	f.deliver(r, j, in.Result, err)
	if f.reading.jobs--; f.reading.jobs == 0 {
		r.StopTimer(retryTimer)
		f.read(r)
	}
	return nil, nil
}

func (f *front) deliver(r rooms.Room, j *job, result Result, err error) {
	if j.isRefresh() {
		f.refreshed(r, result, err)
	} else if rooms.Respond(r, j.Response, result, err) != nil {
		_ = rooms.Respond(r, j.Response, nil, errTooLarge) // fails only if the member has left
	}
}

func (f *front) changed(r rooms.Room, shard string, _ topChanged) (any, error) {
	if number := slices.Index(f.board.shards, shard); number >= 0 {
		f.copies.drop(number)
	}
	f.state.Stale = true
	f.schedule(r)
	return nil, nil
}

func (f *front) refreshes() bool { return slices.ContainsFunc(f.state.Jobs, (*job).isRefresh) }

func (f *front) schedule(r rooms.Room) {
	if s := &f.state; s.Stale && !f.refreshes() {
		r.SetTimer(refreshTimer, max(0, s.NotBefore.Sub(r.Now())))
	}
}

func (f *front) Timer(r rooms.Room, name string) {
	switch {
	case name == copiesTimer:
		r.SetTimer(copiesTimer, copiesFor)
		if f.copies.len() > 0 {
			f.copies.clear()
			f.refresh(r)
		}
	case name != retryTimer:
		f.refresh(r)
	case len(f.state.Jobs) > 0:
		r.Log().Warn("queries of the leaderboard wait for a shard", "queries", len(f.state.Jobs))
		f.read(r)
	}
}

// refresh starts to read the top. That of an ended season is cleared at once.
func (f *front) refresh(r rooms.Room) {
	s, season := &f.state, f.board.Season(r.Now())
	if s.Top.Season.Number != season.Number {
		s.Top = Top{Season: season}
	}
	if !season.Ends.IsZero() {
		r.SetTimer(seasonTimer, season.Ends.Sub(r.Now()))
	}
	if s.Stale = f.refreshes(); s.Stale {
		return
	}
	s.Size, s.NotBefore = f.board.topSize(), r.Now().Add(refreshInterval)
	f.start(r, &job{Search: f.board.plan(Query{Season: season.Number, Top: f.board.config.Top})})
}

func (f *front) refreshed(r rooms.Room, result Result, err error) {
	s := &f.state
	if err != nil {
		r.Log().Warn("top of the leaderboard was not read: retrying", "err", err)
		s.Stale, s.NotBefore = true, r.Now().Add(retryInterval)
	} else if result.Season.Number == s.Top.Season.Number {
		s.Top.Entries = result.Entries
	}
	f.schedule(r)
}

// deleteUser hides a user at once. Its shard causes the refresh that corrects the ranks.
func (f *front) deleteUser(_ rooms.Room, d rooms.UserDeleted) (any, error) {
	f.copies.drop(f.board.shardOf(d.User))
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
