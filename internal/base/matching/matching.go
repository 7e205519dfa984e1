// Package matching forms matches from the groups that wait in a queue. It is
// pure and deterministic: it has no clock, and uses only integers.
//
// A pass serves the group that has waited longest first, and builds a match
// around it from the nearest ratings within its window.
package matching

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Limits of the input.
const (
	MaxTeamSize = 64
	MaxRating   = 1_000_000_000 // in absolute value; also the limit of Window and Widen
)

// Rules describe the matches to form.
type Rules struct {
	Teams, TeamSize int
	// A group accepts ratings that differ from its own by Window, plus Widen for
	// each second that it has waited, but by no more than MaxWindow if that is set.
	Window, Widen, MaxWindow int
	// BotsAfter, if set, is how long a group waits for a full match.
	BotsAfter time.Duration
}

// Group is a player, or a party that stays on one team.
type Group struct {
	Size   int // 1 to Rules.TeamSize
	Rating int // mean of its players
	Waited time.Duration
}

// Vacancy is a number of free seats in one team of a running match.
type Vacancy struct {
	Seats  int
	Rating int
	Waited time.Duration
	Except []int // groups that it does not take
}

// Match lists the indexes of each team's groups. Bots take the remaining seats.
type Match [][]int

// Pass assigns groups to the vacancies, in order, and then to new matches.
// fills has the groups for each vacancy. No group is assigned twice.
func (r Rules) Pass(groups []Group, vacancies []Vacancy) (fills [][]int, matches []Match) {
	oldest := make([]int, len(groups))
	for i := range oldest {
		oldest[i] = i
	}
	slices.SortStableFunc(oldest, func(a, b int) int { return cmp.Compare(groups[b].Waited, groups[a].Waited) })
	p := &pass{Rules: r, groups: groups, pool: newPool(groups, oldest), balancer: balancer{groups: groups}}
	for _, v := range vacancies {
		fills = append(fills, p.backfill(v))
	}
	for _, anchor := range oldest {
		if p.pool.taken[anchor] {
			continue
		}
		if m := p.matchAround(anchor); m != nil {
			matches = append(matches, m)
		}
	}
	return fills, matches
}

// window returns the largest rating difference that is accepted after a wait.
func (r Rules) window(waited time.Duration) int {
	w := int64(r.Window) + int64(r.Widen)*min(max(waited, 0).Milliseconds(), math.MaxInt32)/1000
	return int(min(w, int64(cmp.Or(r.MaxWindow, 2*MaxRating))))
}

// pass is the working memory of one Pass.
type pass struct {
	Rules
	groups   []Group
	pool     pool
	balancer balancer

	picks []pick // the match being built
	steps int    // that the search may still take
}

type pick struct{ group, team int }

func (p *pass) backfill(v Vacancy) (groups []int) {
	seats := v.Seats
	for _, g := range v.Except { // they must not hide others
		seats += p.groups[g].Size
	}
	p.pool.gather(v.Rating, p.window(v.Waited), seats, -1)
	for free := v.Seats; ; {
		l := p.pool.nearest(free, 0)
		if l == nil {
			return groups
		}
		if g := l.use(); !slices.Contains(v.Except, g) {
			p.pool.take(g)
			groups, free = append(groups, g), free-l.size
		}
	}
}

// matchAround returns a match that includes anchor, or nil.
func (p *pass) matchAround(anchor int) Match {
	a := p.groups[anchor]
	others := p.Teams*p.TeamSize - a.Size
	p.picks = append(p.picks[:0], pick{anchor, 0})
	full := p.pool.gather(a.Rating, p.window(a.Waited), others, anchor) >= others && p.fill(a.Size)
	if !full {
		if p.BotsAfter == 0 || a.Waited < p.BotsAfter {
			return nil
		}
		p.fillPartly(a.Size)
	}
	m, seats := make(Match, p.Teams), make([]int, p.Teams*p.TeamSize)
	for team := range m {
		m[team] = seats[team*p.TeamSize:][:0:p.TeamSize]
	}
	for _, x := range p.picks {
		m[x.team] = append(m[x.team], x.group)
		p.pool.take(x.group)
	}
	p.balancer.balance(m)
	return m
}

// fill fills all teams exactly, given the seats that the anchor takes. That is
// bin packing, so the search is limited. It prefers near ratings. If that leads
// nowhere, it places large parties first, which rarely needs to backtrack.
func (p *pass) fill(taken int) bool {
	limit := 4*p.Teams*p.TeamSize + 128
	p.steps = limit
	if p.search(0, p.TeamSize-taken, p.TeamSize, false) {
		return true
	}
	if p.steps > 0 { // it has tried everything
		return false
	}
	p.steps = limit
	return p.search(0, p.TeamSize-taken, p.TeamSize, true)
}

// search fills the free seats of a team with groups of at most the given size,
// and then the later teams. If it fails, it leaves the picks as they were.
func (p *pass) search(team, free, size int, largestFirst bool) bool {
	if free == 0 {
		return team+1 == p.Teams || p.search(team+1, p.TeamSize, p.TeamSize, largestFirst)
	}
	for tried := uint64(0); p.steps > 0; {
		var l *lane
		if largestFirst {
			l = p.pool.largest(min(free, size), tried)
		} else {
			l = p.pool.nearest(free, tried)
		}
		if l == nil {
			break
		}
		p.steps--
		tried |= l.bit()
		p.picks = append(p.picks, pick{l.use(), team})
		if p.search(team, free-l.size, l.size, largestFirst) {
			return true
		}
		p.picks = p.picks[:len(p.picks)-1]
		l.used--
	}
	return false
}
