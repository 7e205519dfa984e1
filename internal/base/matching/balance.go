package matching

import (
	"cmp"
	"slices"
)

// maxSplitSteps limits the search for the best split of two teams. It is
// exhaustive up to twelve groups.
const maxSplitSteps = 2048

// balancer evens out the ratings of a match's teams. It keeps the number of
// players in each, and counts bots with the players' mean rating.
type balancer struct {
	groups []Group
	mean   int64

	// The search for the best split of two teams:
	items      []item
	side, best []bool // by item
	difference int64  // of best
	steps      int
}

type item struct {
	group, size int
	weight      int64
}

// balance repeatedly redistributes the strongest and the weakest team.
func (b *balancer) balance(m Match) {
	var sum, players int64
	for _, team := range m {
		for _, i := range team {
			g := b.groups[i]
			sum, players = sum+int64(g.Rating)*int64(g.Size), players+int64(g.Size)
		}
	}
	b.mean = sum / players
	for range 2*len(m) - 3 {
		low, high := 0, 0
		lowest, highest := b.strength(m[0]), b.strength(m[0])
		for i, team := range m {
			if s := b.strength(team); s < lowest {
				low, lowest = i, s
			} else if s > highest {
				high, highest = i, s
			}
		}
		if low == high || !b.split(&m[low], &m[high], highest-lowest) {
			return
		}
	}
}

func (b *balancer) weight(group int) int64 {
	g := b.groups[group]
	return (int64(g.Rating) - b.mean) * int64(g.Size)
}

func (b *balancer) strength(team []int) (sum int64) {
	for _, g := range team {
		sum += b.weight(g)
	}
	return sum
}

// split redistributes two teams, and reports whether it reduced the difference
// between their strengths.
func (b *balancer) split(x, y *[]int, difference int64) bool {
	var seats [2]int
	b.items = b.items[:0]
	for side, team := range [2][]int{*x, *y} {
		for _, g := range team {
			b.items = append(b.items, item{g, b.groups[g].Size, b.weight(g)})
			seats[side] += b.groups[g].Size
		}
	}
	// Large parties are the hardest to fit, and large weights to even out.
	slices.SortStableFunc(b.items, func(p, q item) int {
		return cmp.Or(cmp.Compare(q.size, p.size), cmp.Compare(abs(q.weight), abs(p.weight)))
	})
	b.side = slices.Grow(b.side[:0], len(b.items))[:len(b.items)]
	b.difference, b.steps = difference, maxSplitSteps
	b.search(0, seats[0], seats[1], 0)
	if b.difference == difference {
		return false
	}
	*x, *y = (*x)[:0], (*y)[:0]
	for i, it := range b.items {
		if b.best[i] {
			*x = append(*x, it.group)
		} else {
			*y = append(*y, it.group)
		}
	}
	return true
}

// search places the items from i on, given the free seats of both teams and the
// lead of the first. It tries the side that reduces the lead first.
func (b *balancer) search(i, freeX, freeY int, lead int64) {
	if i == len(b.items) {
		if abs(lead) < b.difference {
			b.difference, b.best = abs(lead), append(b.best[:0], b.side...)
		}
		return
	}
	if b.steps--; b.steps < 0 || b.difference == 0 {
		return
	}
	it := b.items[i]
	first := (lead <= 0) == (it.weight >= 0)
	for _, toX := range [2]bool{first, !first} {
		b.side[i] = toX
		if toX && it.size <= freeX {
			b.search(i+1, freeX-it.size, freeY, lead+it.weight)
		} else if !toX && it.size <= freeY {
			b.search(i+1, freeX, freeY-it.size, lead-it.weight)
		}
		if i == 0 && freeX == freeY { // the other side is the mirror image
			return
		}
	}
}

func abs(x int64) int64 { return max(x, -x) }
