package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file finds the rooms whose checkpoints exceed their limit, or are about to.

const (
	nearLimit   = 0.8  // of the limit
	watchedFrom = 0.01 // of the limit
	maxWatched  = 64   // rooms per host, the largest

	// A state is growing if it has grown in minSteps steps of at least growthStep, without shrinking or pausing for
	// growthPause, and at that rate reaches the limit within growthHorizon.
	minSteps      = 3
	growthStep    = 24 * time.Second
	growthPause   = 3 * time.Minute
	growthHorizon = time.Hour
)

// growth is a period in which a room's state has only grown.
type growth struct {
	first, last statePoint
	steps       int
	rate        float64 // bytes per second: the lower of the whole period's and the last step's
}

type statePoint struct {
	at      time.Time
	bytes   int64 // uncompressed, which unlike the stored size does not depend on whether compression was skipped
	members int
}

// after returns the growth that includes a new point.
func (g growth) after(p statePoint) growth {
	step := p.at.Sub(g.last.at)
	switch {
	case step < growthStep, p.bytes == g.last.bytes && step < growthPause:
		return g
	case p.bytes <= g.last.bytes, step >= growthPause, p.members > g.first.members*6/5+1: // players bring their state
		return growth{first: p, last: p}
	}
	rate := min(float64(p.bytes-g.last.bytes)/step.Seconds(), float64(p.bytes-g.first.bytes)/p.at.Sub(g.first.at).Seconds())
	return growth{g.first, p, g.steps + 1, rate}
}

// stateWatch holds the growth of a host's largest rooms, by name.
type stateWatch map[string]growth

// problems adds a sample of the large rooms, and reports those that grow toward their limit, are near it or over it.
func (w *stateWatch) problems(node string, now time.Time, large []Room) (found []api.Problem) {
	slices.SortFunc(large, func(a, b Room) int { return cmp.Or(cmp.Compare(b.Fill, a.Fill), cmp.Compare(a.Room, b.Room)) })
	growing, near, over := StateGrowing.On(node, ""), StateNearLimit.On(node, ""), StateOverLimit.On(node, "")
	details, watched := map[*api.Problem][]string{}, stateWatch{}
	for _, r := range large[:min(len(large), maxWatched)] {
		g := (*w)[r.Room].after(statePoint{now, r.StateBytes, r.Members})
		watched[r.Room] = g
		p, text := &near, fmt.Sprintf("room %s has %s, which after compression is %.0f%% of the limit", r.Room, display.Bytes(r.StateBytes), 100*r.Fill)
		left := float64(r.StateBytes) * (1/r.Fill - 1) / g.rate // seconds
		if r.Fill > 1 {
			p = &over
		} else if g.steps >= minSteps && left <= growthHorizon.Seconds() {
			p, text = &growing, text+fmt.Sprintf(", and grows by %s a minute", display.Bytes(int64(60*g.rate)))
			if left > 0 {
				text += ", so saving stops in about " + roughly(time.Duration(left)*time.Second)
			}
			if p.Since.IsZero() || g.first.at.Before(p.Since) {
				p.Since = g.first.at
			}
		} else if r.Fill < nearLimit {
			continue
		}
		p.Count, p.Kinds, p.Rooms = p.Count+1, withName(p.Kinds, r.Kind), withName(p.Rooms, r.Room)
		details[p] = append(details[p], text)
	}
	*w = watched
	for _, p := range []*api.Problem{&over, &growing, &near} {
		if p.Detail = firstOf(details[p]); p.Count > 0 {
			found = append(found, *p)
		}
	}
	return found
}
