package health

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// memoryUrgent is the time until load shedding from which growing memory is critical.
const memoryUrgent = 5 * time.Minute

// memoryPoint is a node's memory and load at one time.
type memoryPoint struct {
	at     time.Time
	bytes  int64 // without the rooms' limited buffers
	load   [2]int
	states map[string]int64 // checkpoint sizes, by kind
}

// memoryTrend finds memory that keeps growing although the load does not.
type memoryTrend struct {
	every, window time.Duration
	least         int64         // bytes of unexplained growth in the window
	horizon       time.Duration // growth by less than a quarter counts only if load shedding is this near

	points []memoryPoint // oldest first
}

// newMemoryTrends returns one trend for fast leaks and one for slow ones. Each third of the first has a garbage
// collection; see package pressure.
func newMemoryTrends() []memoryTrend {
	return []memoryTrend{
		{every: sampleInterval, window: 36 * time.Second, least: 32 << 20, horizon: 30 * time.Minute},
		{every: time.Minute, window: 15 * time.Minute, least: 64 << 20, horizon: 6 * time.Hour},
	}
}

func pointOf(now time.Time, s *survey, connections int) memoryPoint {
	p := memoryPoint{at: now, bytes: s.usage.Memory - s.buffers, load: [2]int{0, max(connections, s.players)}, states: map[string]int64{}}
	members := 0
	for name, k := range s.kinds {
		p.load[0], members, p.states[name] = p.load[0]+k.Rooms, members+k.Members, k.Cost.StateBytes
	}
	p.load[1] = max(p.load[1], members)
	return p
}

func (t *memoryTrend) add(p memoryPoint) {
	if n := len(t.points); p.bytes <= 0 || n > 0 && p.at.Sub(t.points[n-1].at) < t.every { // 0 until measured
		return
	}
	for len(t.points) > 1 && p.at.Sub(t.points[1].at) >= t.window {
		t.points = t.points[1:]
	}
	t.points = append(t.points, p)
}

// unexplained returns how much the memory grew in the window beyond what the load explains, or 0 unless it grew in each
// third. A single large allocation is no trend.
func (t *memoryTrend) unexplained() int64 {
	n := len(t.points) - 1
	if n < 3 || t.points[n].at.Sub(t.points[0].at) < t.window {
		return 0
	}
	first, grown := t.points[0], t.points[n].bytes-t.points[0].bytes
	filling := 0 // thirds in which the load rose
	for i := range 3 {
		from, to := t.points[i*n/3], t.points[(i+1)*n/3]
		if to.bytes-from.bytes < max(1, grown/10) {
			return 0
		}
		if to.load[0] > from.load[0] || to.load[1] > from.load[1] {
			filling++
		}
	}
	ratio := 1.0
	for _, p := range t.points {
		for i, load := range p.load {
			ratio = max(ratio, float64(load+1)/float64(first.load[i]+1))
		}
	}
	if filling >= 2 && ratio > 1.2 { // what the node held before says little about what the new load needs
		return 0
	}
	// Squared, because rooms that fill up may keep something for each pair of players.
	return int64(max(0, float64(grown)-float64(first.bytes)*(ratio*ratio-1)))
}

// problem reports whether the memory grows, and if so how.
func (t *memoryTrend) problem(node string, u pressure.Usage) (p api.Problem, found bool) {
	unexplained := t.unexplained()
	if unexplained < t.least {
		return p, false
	}
	first, last := t.points[0], t.points[len(t.points)-1]
	grown, took := last.bytes-first.bytes, last.at.Sub(first.at)
	left := t.horizon + 1
	if from := u.SheddingFrom(); from > 0 {
		left = time.Duration(min(float64(max(0, from-u.Memory))/float64(grown), 1e4) * float64(took))
	}
	if unexplained < first.bytes/4 && left > t.horizon {
		return p, false
	}
	p = MemoryGrowing.On(node, fmt.Sprintf("grew by %s in %s to %s", display.Bytes(grown), roughly(took), display.Bytes(u.Memory)))
	p.Since = first.at
	switch {
	case u.MemoryLimit == 0:
	case left == 0:
		p.Detail += fmt.Sprintf(" of %s, and the node rejects players", display.Bytes(u.MemoryLimit))
	default:
		p.Detail += fmt.Sprintf(" of %s, so the node rejects players in about %s", display.Bytes(u.MemoryLimit), roughly(left))
	}
	if left <= memoryUrgent {
		p.Severity = api.Critical
	}
	most := grown / 10
	for kind, bytes := range last.states {
		if more := bytes - first.states[kind]; more > most {
			most, p.Kinds = more, []string{kind}
		}
	}
	if len(p.Kinds) > 0 {
		p.Detail += fmt.Sprintf("; the state of kind %s grew by %s", p.Kinds[0], display.Bytes(most))
	}
	return p, true
}
