package overload

import "slices"

const (
	// window is the number of samples of which the best counts, so that a stall or a rollout does not lower the capacity.
	window = 16
	// fullAfter is the number of samples near the limit after which newcomers no longer wait for the next ones.
	fullAfter = 4
	nearLimit = 0.9

	stepPerCore = 50   // players that an idle core takes before their cost is known
	smallStep   = 150  // players per core who may be in before their cost shows, if the load so far allows
	minLoad     = 0.01 // an idle machine may report none
	minCapacity = 32   // so few say nothing about what a player costs
)

// Sample is the state of the cluster's CPUs over the last second.
type Sample struct {
	Load    float64 // the use of the busiest part of the cluster; 1 at the limit
	Cores   float64
	Starved bool    // processes have had to wait for CPUs for seconds, whatever they use
	Waiting float64 // how near they are to that, from 0 to 1
}

// capacity estimates how many players fit.
type capacity struct {
	counted   [3]int     // players at the last samples, the latest first; they span the time that a load covers
	loads     [5]float64 // likewise
	estimates [window]int
	busy      int // consecutive samples near the limit, since the capacity last grew
	last      Sample
}

// observe assumes that players cost as much as those so far. Newcomers may cost little at first, so it fills what is left only
// in small steps, or else half of it, whichever is more. Either way it at most doubles the players.
func (c *capacity) observe(s Sample, playing int) {
	settled := float64(min(playing, slices.Min(c.counted[:])))
	shift(c.counted[:], playing)
	causing := min(float64(playing), float64(c.counted[0]+2*c.counted[1]+c.counted[2])/4) // the mean during the sample
	shift(c.loads[:], s.Load)
	mean := 0.0
	for _, load := range c.loads { // the best of many single samples would be too low
		mean += load / float64(len(c.loads))
	}
	headroom := 1/max(s.Load, mean, minLoad) - 1
	// Beside a busy neighbor, the CPUs run out below the limit, and only the waits show how much is left.
	trust := (1 - s.Waiting) * (1 - s.Waiting)
	inSteps := causing + min(headroom*causing, causing, trust*smallStep*s.Cores)
	growth := min(headroom, trust*min(headroom/2, 1))
	byHalf := settled + growth*(settled+stepPerCore*s.Cores)
	before := c.players()
	shift(c.estimates[:], int(max(inSteps, byHalf)))
	if s.Starved {
		for i, e := range c.estimates {
			c.estimates[i] = min(e, playing)
		}
	}
	c.last = s
	switch {
	case s.Load < nearLimit && !s.Starved:
		c.busy = 0
	case c.players() > before+before/50: // as when background work makes way
		c.busy = 1
	default:
		c.busy++
	}
}

// playerLeft keeps a place that is freed near the limit empty until the load shows it, because every gateway then fills it.
func (c *capacity) playerLeft() {
	if c.busy > 0 {
		for i := range c.estimates {
			c.estimates[i]--
		}
	}
}

func (c *capacity) players() int { return max(minCapacity, slices.Max(c.estimates[:])) }

// mayGrow reports whether the next samples may well make room.
func (c *capacity) mayGrow() bool { return c.busy < fullAfter }

// shift makes v the first element of s, and drops the last.
func shift[T any](s []T, v T) {
	copy(s[1:], s)
	s[0] = v
}
