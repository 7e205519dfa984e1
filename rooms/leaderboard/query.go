package leaderboard

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Query asks for entries. Pages send it to the main room as a request, rooms as a message,
// and other code calls [Board.Read]. The answer is a [Result].
//
// Set one of Top, Around and Users. In a page's request with none of them, Around is the
// player.
type Query struct {
	// Season is a season's number, or 0 for the current one, -1 for the one before, and
	// so on.
	Season int `json:"season,omitempty"`
	// Top asks for the first entries, at most 100.
	Top int `json:"top,omitempty"`
	// Around asks for a user's entry, and for Above entries before it and Below after it,
	// together at most 100. If that user has no entry, the result has none.
	Around string `json:"around,omitempty"`
	Above  int    `json:"above,omitempty"`
	Below  int    `json:"below,omitempty"`
	// Users asks for the entries of at most 100 users. Those without one are omitted.
	Users []string `json:"users,omitzero"`

	// Request is ignored by the board. A room can keep the result of [rooms.Defer] in it,
	// to change the answer before it responds. Otherwise [rooms.Forward] is enough.
	Request rooms.ResponseID `json:"request,omitempty"`
}

// Result is the answer to a [Query]. It reflects every change that was confirmed before the
// query, and possibly some that are made during it.
type Result struct {
	Season  Season  `json:"season"`
	Players int     `json:"players"` // number of entries in the season
	Entries []Entry `json:"entries"` // in order of rank
}

// Entry is a user's place in a season. Of equal scores, the one that was reached in an
// earlier millisecond ranks first. Other ties have an arbitrary order that does not change.
type Entry struct {
	Rank  int       `json:"rank"` // from 1; no two entries have the same
	User  string    `json:"user"`
	Name  string    `json:"name"`
	Score int64     `json:"score"`
	At    time.Time `json:"at"` // when the score was reached
}

// Read answers a query outside rooms, also while the main room is down. lookup is
// [rooms.Applicant.Lookup], or a function that calls host.Lookup; Read calls it concurrently.
// The error wraps a [*rooms.Refusal] if q is invalid.
//
//	lookup := func(_ context.Context, to string, msg, reply any) error { return host.Lookup(req, to, msg, reply) }
//	result, err := wins.Read(req.Context(), lookup, leaderboard.Query{Around: req.PathValue("user")})
//
// Each call asks all large shards. Send frequent queries to the main room instead, which combines them.
func (b *Board) Read(ctx context.Context, lookup func(ctx context.Context, to string, msg, reply any) error, q Query) (Result, error) {
	s, err := b.newSearch(q)
	if err != nil {
		return Result{}, err
	}
	outcome := b.search(ctx, b.peeking(lookup), []search{s}, false)[0]
	return outcome.result, outcome.err
}

// outcome is the end of a search.
type outcome struct {
	result Result
	err    error
}

// search returns an outcome for each of all. They share their rounds, because a lookup costs far more than a probe in it. For
// watch, see probes.Watch.
func (b *Board) search(ctx context.Context, lookUp route.LookUpAll, all []search, watch bool) []outcome {
	outcomes, running := make([]outcome, len(all)), make([]int, len(all))
	for i := range running {
		running[i] = i
	}
	for len(running) > 0 {
		var lookups []route.Lookup
		var asked []probes
		for shard, to := range b.shards {
			msg := probes{Watch: watch, Shard: shard}
			for _, i := range running {
				if p, asks := all[i].probe(b, shard); asks {
					p.Job = i
					msg.All = append(msg.All, p)
				}
			}
			if len(msg.All) > 0 {
				lookups, asked = append(lookups, route.Lookup{To: to, Msg: msg, Reply: new([]answer)}), append(asked, msg)
			}
		}
		lookUp(ctx, lookups)
		for n, l := range lookups {
			msg, answers := asked[n], *l.Reply.(*[]answer)
			if l.Err == nil && len(answers) != len(msg.All) {
				l.Err = errTooLarge
			}
			for i, p := range msg.All {
				err := &outcomes[p.Job].err
				if *err = cmp.Or(*err, l.Err); *err == nil {
					*err = all[p.Job].take(msg.Shard, answers[i])
				}
			}
		}
		running = slices.DeleteFunc(running, func(i int) (ended bool) {
			if outcomes[i].err != nil {
				return true
			}
			if ended = all[i].advance(); ended {
				outcomes[i].result = all[i].result(b)
			}
			return ended
		})
	}
	return outcomes
}

// key is an entry's place in the order of a season, ascending. Its parts are the score, negated
// unless the board is Ascending; the time in Unix milliseconds; and the shard and the row in it.
type key [3]int64

// beforeAll precedes the keys of all entries.
var beforeAll = key{-maxScore - 1}

func (k key) compare(other key) int { return slices.Compare(k[:], other[:]) }

// hit is an entry as a shard reports it.
type hit struct {
	Key   key    `json:"k"`
	User  string `json:"u"`
	Name  string `json:"n,omitempty"`
	Ahead int    `json:"a,omitempty"` // entries before it; only for probe.Find
}

// probes is the message that reads from a shard. Its reply has an answer for each probe.
type probes struct {
	All []probe `json:"p"`
	// Watch asks for a topChanged at the next change among the shard's first entries.
	Watch bool `json:"w,omitempty"`

	// WantsCopy, unless it is 0, asks a small shard for answer.Copy. It is a number because 0.14.0 ignores one of that name.
	WantsCopy int `json:"n,omitempty"`

	Shard int `json:"to,omitempty"` // for the sender
}

// probe is what one query asks a shard.
type probe struct {
	Season int      `json:"s,omitempty"`
	Find   []string `json:"f,omitempty"` // users
	Count  []key    `json:"c,omitempty"` // count the entries before each
	// Above and Below are the numbers of entries to return from either side of Count[0].
	Above int `json:"a,omitempty"`
	Below int `json:"b,omitempty"`
	Job   int `json:"j,omitempty"` // for the sender
}

// answer is the result of a probe.
type answer struct {
	Refusal string `json:"e,omitempty"`
	Season  int    `json:"s"`
	Players int    `json:"p,omitempty"`
	Found   []hit  `json:"f,omitempty"`
	Counts  []int  `json:"c,omitempty"`
	Above   []hit  `json:"a,omitempty"` // nearest first
	Below   []hit  `json:"b,omitempty"` // nearest first

	Copy *scores `json:"t,omitempty"` // the shard's table; only in the first answer of a reply
}

// search answers a query in rounds of probes. The first finds the users in their shards, and the next
// counts the entries before them in all shards. The main room saves it as it begins.
type search struct {
	Query    Query
	Counting bool
	Found    []hit // with the counts of their own shards
	Depth    int   // most neighbors that one shard returns on each side
	Round    round
}

// round holds the answers of one round.
type round struct {
	Season       int  // the latest that a shard has answered for
	Mixed        bool // others have answered for an earlier one
	Players      int
	Counts       []int // for Found, from the other shards
	Above, Below side
}

// side collects the neighbors on one side of a key.
type side struct {
	Hits []hit // nearest first
	Edge *key  // nearest key beyond which a shard may have withheld entries
}

// Directions of a side.
const (
	up   = -1
	down = 1
)

func (b *Board) newSearch(q Query) (search, error) {
	asked := 0
	for _, set := range []bool{q.Top != 0, q.Around != "", q.Users != nil} {
		if set {
			asked++
		}
	}
	switch {
	case asked != 1 || q.Around == "" && (q.Above != 0 || q.Below != 0):
		return search{}, refuse("want one of top, around and users; above and below belong to around")
	case min(q.Top, q.Above, q.Below) < 0 || max(q.Top, q.Above, q.Below, len(q.Users)) > maxEntries || q.Above+q.Below > maxEntries:
		return search{}, refuse("a query may ask for up to %d entries", maxEntries)
	}
	s := b.plan(q)
	for _, user := range s.Query.Users {
		if err := checkUser(user); err != nil {
			return search{}, err
		}
	}
	return s, nil
}

// plan returns the search for a valid query.
func (b *Board) plan(q Query) search {
	if q.Around != "" {
		q.Users = []string{q.Around}
	}
	q.Users, q.Below, q.Request = slices.Compact(slices.Sorted(slices.Values(q.Users))), q.Below+q.Top, ""
	// Neighbors are spread evenly over the shards, so this depth nearly always suffices.
	return search{Query: q, Counting: len(q.Users) == 0, Depth: 4 + 4*max(q.Above, q.Below)/len(b.shards)}
}

// anew returns s without its progress.
func (s *search) anew() search {
	return search{Query: s.Query, Counting: len(s.Query.Users) == 0, Depth: s.Depth}
}

// probe returns what the current round asks a shard, if anything.
func (s *search) probe(b *Board, shard int) (p probe, asks bool) {
	p.Season = s.Query.Season
	if !s.Counting {
		for _, user := range s.Query.Users {
			if b.shardOf(user) == shard {
				p.Find = append(p.Find, user)
			}
		}
		return p, len(p.Find) > 0
	}
	for _, h := range s.Found {
		p.Count = append(p.Count, h.Key)
	}
	if s.Query.Top > 0 {
		p.Count = []key{beforeAll}
	}
	if len(p.Count) > 0 {
		p.Above, p.Below = min(s.Query.Above, s.Depth), min(s.Query.Below, s.Depth)
	}
	return p, true
}

var errTooLarge = rooms.Refuse("the entries exceed 64 KiB: ask for fewer")

// take adds a shard's answer to the round.
func (s *search) take(shard int, a answer) error {
	if a.Refusal != "" {
		return rooms.Refuse(a.Refusal)
	}
	r := &s.Round
	r.Mixed, r.Season = r.Mixed || r.Season != 0 && r.Season != a.Season, max(r.Season, a.Season)
	s.Found = append(s.Found, a.Found...)
	if !s.Counting {
		return nil
	}
	if r.Players += a.Players; r.Counts == nil {
		r.Counts = make([]int, len(s.Found))
	}
	for i, h := range s.Found {
		// Its own shard would count the user's newer score, if one has arrived since.
		if int(h.Key[2]>>rowBits) != shard {
			r.Counts[i] += a.Counts[i]
		}
	}
	r.Above.add(a.Above, up, s.Query.Above, s.Depth, s.Query.Around)
	r.Below.add(a.Below, down, s.Query.Below, s.Depth, s.Query.Around)
	return nil
}

// add keeps the want nearest of the hits so far, except those of one user.
func (s *side) add(hits []hit, direction, want, depth int, except string) {
	if len(hits) == depth && depth < want {
		if last := hits[depth-1].Key; s.Edge == nil || direction*last.compare(*s.Edge) < 0 {
			s.Edge = &last
		}
	}
	for _, h := range hits {
		i, _ := slices.BinarySearchFunc(s.Hits, h.Key, func(h hit, k key) int { return direction * h.Key.compare(k) })
		if i < want && h.User != except {
			s.Hits = slices.Insert(s.Hits[:min(len(s.Hits), want-1)], i, h)
		}
	}
}

// complete reports whether no shard can have withheld one of the want nearest entries.
func (s *side) complete(direction, want int) bool {
	return s.Edge == nil || len(s.Hits) == want && direction*s.Hits[want-1].Key.compare(*s.Edge) <= 0
}

// advance ends a round, and reports whether the result is ready.
func (s *search) advance() (done bool) {
	r := &s.Round
	switch s.Query.Season = r.Season; {
	case r.Mixed: // a season has ended meanwhile
		*s = s.anew()
	case !s.Counting:
		s.Counting = true
	case !r.Above.complete(up, s.Query.Above) || !r.Below.complete(down, s.Query.Below):
		s.Depth = maxEntries
	default:
		return true
	}
	s.Round = round{}
	return false
}

func (s *search) result(b *Board) Result {
	r := &s.Round
	res := Result{Season: b.config.Seasons.season(r.Season), Players: r.Players, Entries: []Entry{}}
	add := func(rank int, h hit) {
		if rank > 0 { // scores may have changed between the rounds
			res.Entries = append(res.Entries, Entry{rank, h.User, h.Name, b.sign() * h.Key[0], time.UnixMilli(h.Key[1]).UTC()})
		}
	}
	center := 0
	for i, h := range s.Found {
		center = 1 + h.Ahead + r.Counts[i]
		add(center, h)
	}
	for i, h := range r.Above.Hits {
		add(center-1-i, h)
	}
	for i, h := range r.Below.Hits {
		add(center+1+i, h)
	}
	slices.SortFunc(res.Entries, func(x, y Entry) int { return cmp.Or(x.Rank-y.Rank, cmp.Compare(x.User, y.User)) })
	return res
}

// sign converts between a score and the first part of its key.
func (b *Board) sign() int64 {
	if b.config.Ascending {
		return 1
	}
	return -1
}
