package matching

import (
	"cmp"
	"slices"
)

// fillPartly adds the nearest groups that fit into the match, and spreads all of them over the teams.
func (p *pass) fillPartly(taken int) {
	players := make([]int, p.Teams)
	players[0] = taken
	for free, tooLarge := p.Teams*p.TeamSize-taken, uint64(0); ; {
		l := p.pool.nearest(free, tooLarge)
		if l == nil {
			p.repack(players)
			return
		}
		team := slices.Index(players, slices.Min(players))
		p.picks = append(p.picks, pick{l.use(), team})
		switch {
		case players[team]+l.size <= p.TeamSize:
			players[team] += l.size
		case !p.repack(players):
			p.picks, tooLarge = p.picks[:len(p.picks)-1], tooLarge|l.bit()
			continue
		}
		free -= l.size
	}
}

// repack assigns the picks to teams again, and updates the number of players in each. If its limited search finds no
// assignment, it changes nothing and returns false.
func (p *pass) repack(players []int) bool {
	picks, counts := slices.Clone(p.picks), make([]int, p.Teams)
	slices.SortStableFunc(picks, func(a, b pick) int { return cmp.Compare(p.groups[b.group].Size, p.groups[a.group].Size) })
	p.steps = len(picks) + 256
	if !p.place(picks, counts) {
		return false
	}
	copy(p.picks, picks)
	copy(players, counts)
	return true
}

// place assigns each pick to a team, and tries the emptiest first.
func (p *pass) place(picks []pick, players []int) bool {
	if len(picks) == 0 {
		return true
	}
	size := p.groups[picks[0].group].Size
	for n := slices.Min(players); n+size <= p.TeamSize && p.steps > 0; n++ {
		team := slices.Index(players, n) // teams with equal numbers are interchangeable
		if team < 0 {
			continue
		}
		p.steps--
		picks[0].team, players[team] = team, n+size
		if p.place(picks[1:], players) {
			return true
		}
		players[team] = n
	}
	return false
}
