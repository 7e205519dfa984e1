package matching

import (
	"slices"
	"sort"
)

// pool finds the waiting groups that are nearest to a rating. It has a lane for
// each size of group, so that parties that do not fit never hide those that do.
type pool struct {
	lanes []*lane // by increasing size
	taken []bool  // by group
	place []place // by group
}

type place struct {
	lane *lane
	at   int32
}

// lane holds the groups of one size.
type lane struct {
	size    int
	entries []entry // by rating, then oldest first, between two sentinels

	near []candidate // result of gather, nearest first
	used int         // of near, by the match being built
}

// entry is a group in a lane. up and down are its own index while it waits.
// Once it is taken, they lead toward its waiting neighbors.
type entry struct {
	rating   int
	group    int32
	up, down int32
}

type candidate struct{ group, distance int }

// newPool returns a pool of groups. oldest lists them by decreasing wait.
func newPool(groups []Group, oldest []int) pool {
	p := pool{taken: make([]bool, len(groups)), place: make([]place, len(groups))}
	var bySize [MaxTeamSize + 1][]uint64 // rating and age, 32 bits each
	for age, i := range oldest {
		g := groups[i]
		bySize[g.Size] = append(bySize[g.Size], uint64(g.Rating+MaxRating)<<32|uint64(age))
	}
	for size, keys := range bySize {
		if len(keys) == 0 {
			continue
		}
		keys = sortByRating(keys)
		l := &lane{size: size, entries: make([]entry, len(keys)+2)}
		for i, key := range keys {
			g := oldest[uint32(key)]
			l.entries[i+1] = entry{rating: groups[g].Rating, group: int32(g)}
			p.place[g] = place{l, int32(i + 1)}
		}
		for i := range l.entries {
			l.entries[i].up, l.entries[i].down = int32(i), int32(i)
		}
		p.lanes = append(p.lanes, l)
	}
	return p
}

// sortByRating sorts keys by their upper half, and keeps the order of equal ones.
// As a radix sort, it keeps a pass linear in the length of the queue.
func sortByRating(keys []uint64) []uint64 {
	sorted := make([]uint64, len(keys))
	for shift := 32; shift < 64; shift += 8 {
		var next [257]int
		for _, key := range keys {
			next[int(byte(key>>shift))+1]++
		}
		for digit := range 256 {
			next[digit+1] += next[digit]
		}
		for _, key := range keys {
			digit := byte(key >> shift)
			sorted[next[digit]] = key
			next[digit]++
		}
		keys, sorted = sorted, keys
	}
	return keys
}

// take removes a group.
func (p *pool) take(group int) {
	p.taken[group] = true
	at := p.place[group]
	e := &at.lane.entries[at.at]
	e.up, e.down = at.at+1, at.at-1
}

// gather finds, in each lane, enough of the groups within window of rating to
// fill the given seats. It skips the group except, and returns the number of
// players that it found.
func (p *pool) gather(rating, window, seats, except int) (players int) {
	for _, l := range p.lanes {
		l.gather(rating, window, seats/l.size, except)
		players += len(l.near) * l.size
	}
	return players
}

func (l *lane) gather(rating, window, count, except int) {
	l.near, l.used = l.near[:0], 0
	if count == 0 {
		return
	}
	end := int32(len(l.entries) - 1)
	at := sort.Search(int(end-1), func(i int) bool { return l.entries[i+1].rating >= rating })
	for down, up := l.below(int32(at)), l.above(int32(at+1)); len(l.near) < count && (down > 0 || up < end); {
		var c candidate
		if lower, higher := &l.entries[down], &l.entries[up]; up == end || down > 0 && rating-lower.rating < higher.rating-rating {
			c, down = candidate{int(lower.group), rating - lower.rating}, l.below(down-1)
		} else {
			c, up = candidate{int(higher.group), higher.rating - rating}, l.above(up+1)
		}
		if c.distance > window {
			return
		}
		if c.group != except {
			l.near = append(l.near, c)
		}
	}
}

// above returns the first waiting entry or sentinel from i upward. It shortens
// the path for later calls.
func (l *lane) above(i int32) int32 {
	for e := l.entries; e[i].up != i; i = e[i].up {
		e[i].up = e[e[i].up].up
	}
	return i
}

// below is like above, downward.
func (l *lane) below(i int32) int32 {
	for e := l.entries; e[i].down != i; i = e[i].down {
		e[i].down = e[e[i].down].down
	}
	return i
}

// bit identifies the lane in a set.
func (l *lane) bit() uint64 { return 1 << (l.size - 1) }

// use returns the lane's nearest unused candidate.
func (l *lane) use() int {
	l.used++
	return l.near[l.used-1].group
}

// offers reports whether the lane is not in the set skip, and has a candidate
// for the given seats.
func (l *lane) offers(seats int, skip uint64) bool {
	return l.size <= seats && l.used < len(l.near) && skip&l.bit() == 0
}

// nearest returns the lane that offers the nearest candidate, or nil.
func (p *pool) nearest(seats int, skip uint64) (best *lane) {
	for _, l := range p.lanes {
		if l.offers(seats, skip) && (best == nil || l.near[l.used].distance <= best.near[best.used].distance) {
			best = l
		}
	}
	return best
}

// largest returns the lane that offers the largest candidate, or nil.
func (p *pool) largest(seats int, skip uint64) *lane {
	for _, l := range slices.Backward(p.lanes) {
		if l.offers(seats, skip) {
			return l
		}
	}
	return nil
}
