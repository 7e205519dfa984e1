package health

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file finds out why rooms lag: because of their own work, or because they wait for a CPU.

const (
	// Players notice a room from this lag in ms, or this percentage of skipped ticks.
	noticedLag, noticedSkipped = 100, 10
	// From here on they cannot play.
	unplayableLag, unplayableSkipped = 250, 25

	hotCPU    = 20 // percent of one core from which a room may be hot
	hotFactor = 10 // how many times as much as its kind's other rooms it must cost
	fullCPU   = 85 // percent of all cores at which a process has none to spare
)

func (r *Room) lags() bool { return r.LagMS >= noticedLag || r.Skipped >= noticedSkipped }

func (r *Room) unplayable() bool {
	return r.Players > 0 && (r.LagMS >= unplayableLag || r.Skipped >= unplayableSkipped)
}

// survey is one look at all rooms of a host.
type survey struct {
	usage    pressure.Usage
	kinds    kindTable
	suspects []Room           // those that lag or may be hot, the costliest first
	cheap    map[string]peers // the others that have players, by kind
	large    []Room           // those whose checkpoints are worth watching
	players  int
	buffers  int64
	// contended is set if rooms compete for the CPU. Their elapsed times then include waiting, and scale is the part
	// that is their own.
	contended bool
	scale     float64
}

// peers are sums over rooms.
type peers struct{ rooms, players, cpu float64 }

// newSurvey looks at the rooms, which are nil on a gateway.
func newSurvey(rooms iter.Seq[*Room], u pressure.Usage) *survey {
	s := &survey{usage: u, kinds: kindTable{}, cheap: map[string]peers{}, scale: 1}
	if rooms == nil {
		return s
	}
	elapsed := 0.0 // in cores
	for r := range rooms {
		s.kinds.add(r)
		s.players += r.Players
		s.buffers += int64(r.BufferBytes)
		elapsed += r.CPU / 100
		if r.Fill >= watchedFrom {
			s.large = append(s.large, *r)
		}
		if r.lags() || r.CPU >= hotCPU {
			s.suspects = append(s.suspects, *r)
		} else if p := s.cheap[r.Kind]; r.Players > 0 {
			s.cheap[r.Kind] = peers{p.rooms + 1, p.players + float64(r.Players), p.cpu + r.CPU}
		}
	}
	slices.SortFunc(s.suspects, func(a, b Room) int { return cmp.Or(cmp.Compare(b.CPU, a.CPU), cmp.Compare(a.Room, b.Room)) })
	// Code that sleeps or blocks adds elapsed time but no demand.
	if s.contended = float64(u.Demand) >= max(1, elapsed/2); s.contended && elapsed > s.cores() {
		s.scale = s.cores() / elapsed
	}
	return s
}

// cores returns the CPU that the process gets.
func (s *survey) cores() float64 { return s.usage.CPU / 100 * float64(s.usage.Cores) }

// atFault reports whether a lagging room would also lag with a core of its own.
func (s *survey) atFault(r *Room) bool {
	return r.TickMS*s.scale*float64(r.TickRate) >= 900 || r.OwnLagMS*s.scale*s.scale >= noticedLag ||
		!s.contended && r.OwnLagMS >= r.LagMS/2
}

// problems returns what is wrong with the rooms, causes first.
func (s *survey) problems(node string) (found []api.Problem) {
	var lagging, code, state, waiting, hot []*Room
	guilty := 0.0 // cores
	for i := range s.suspects {
		r := &s.suspects[i]
		switch {
		case !r.lags():
			hot = append(hot, r)
			continue
		case !s.atFault(r):
			waiting = append(waiting, r)
		case r.Code >= r.CPU/2:
			code, guilty = append(code, r), guilty+r.CPU/100*s.scale
		default:
			state, guilty = append(state, r), guilty+r.CPU/100*s.scale
		}
		lagging = append(lagging, r)
	}
	if s.contended && guilty >= s.cores()/2 && guilty > 0 { // the others wait because of these
		waiting = nil
	}
	if len(code) > 0 {
		found = append(found, s.blame(CodeSlow, node, code))
	}
	if len(state) > 0 {
		found = append(found, s.blame(StateLarge, node, state))
	}
	if len(waiting) > 0 {
		found = append(found, felt(HostBusy.On(node, s.busyDetail()), waiting))
	}
	if len(lagging) == 0 {
		return s.hotRooms(node, hot)
	}
	p := felt(RoomsLate.On(node, lagDetail(lagging)), lagging)
	for _, r := range lagging {
		p.Count += r.Players
	}
	p.Of = s.players
	if p.Severity == api.Critical && len(found) == 1 { // its only cause is as urgent
		found[0].Severity = api.Critical
	}
	return append(found, p)
}

// felt makes a problem critical if one of its rooms is unplayable.
func felt(p api.Problem, rooms []*Room) api.Problem {
	if slices.ContainsFunc(rooms, (*Room).unplayable) {
		p.Severity = api.Critical
	}
	return p
}

func lagDetail(rooms []*Room) string {
	var lag, skipped float64
	for _, r := range rooms {
		lag, skipped = max(lag, r.LagMS), max(skipped, r.Skipped)
	}
	if lag < 1 { // they are recovering
		return fmt.Sprintf("%.0f%% of recent ticks skipped in %s", skipped, plural(len(rooms), "room"))
	}
	text := fmt.Sprintf("up to %.0f ms of lag in %s", lag, plural(len(rooms), "room"))
	if skipped >= 1 {
		text += fmt.Sprintf(", and %.0f%% of ticks skipped", skipped)
	}
	return text
}

// blame returns a problem that names the rooms, or their kind if most of its rooms with players are among them.
func (s *survey) blame(c *Condition, node string, rooms []*Room) api.Problem {
	p, counts := felt(c.On(node, ""), rooms), map[string]int{}
	for _, r := range rooms {
		counts[r.Kind]++
	}
	var parts []string
	named := map[string]bool{}
	for _, r := range rooms {
		p.Kinds, p.Rooms = withName(p.Kinds, r.Kind), withName(p.Rooms, r.Room)
		switch n := counts[r.Kind]; {
		case n < 2 || float64(n) <= s.cheap[r.Kind].rooms:
			parts = append(parts, "room "+r.Room+" "+s.costOf(c, r))
		case !named[r.Kind]:
			named[r.Kind] = true
			parts = append(parts, fmt.Sprintf("kind %s, in %d of %d rooms: %s %s", r.Kind, n, s.kinds[r.Kind].Rooms, r.Room, s.costOf(c, r)))
		}
	}
	p.Detail = firstOf(parts)
	return p
}

// costOf describes a room's cost as the predicate of a sentence.
func (s *survey) costOf(c *Condition, r *Room) string {
	text := fmt.Sprintf("is busy %.0f%% of the time", min(100, r.CPU*s.scale))
	if r.TickMS > 0 && r.TickRate > 0 {
		text = fmt.Sprintf("takes %.0f ms per tick of %d ms", r.TickMS*s.scale, 1000/r.TickRate)
	}
	switch {
	case c == StateLarge && r.StateBytes > 0:
		text += ", with a state of " + display.Bytes(r.StateBytes)
	case c == CodeSlow && s.usage.Cores > 0 && !s.contended && s.cores() < r.CPU/100/2:
		text += ", mostly sleeping or blocked"
	}
	return text
}

// busyDetail says who uses the CPU.
func (s *survey) busyDetail() string {
	text := fmt.Sprintf("gets %.1f of its %s: other processes or a CPU limit withhold the rest", s.cores(), plural(s.usage.Cores, "core"))
	if s.usage.CPU >= fullCPU {
		text = fmt.Sprintf("uses %.0f%% of its %s", s.usage.CPU, plural(s.usage.Cores, "core"))
	}
	k := slices.MaxFunc(slices.Collect(maps.Values(s.kinds)), func(a, b *kindSums) int {
		return cmp.Or(cmp.Compare(a.Cost.CPU, b.Cost.CPU), cmp.Compare(b.Kind, a.Kind))
	})
	text += fmt.Sprintf(", and the costliest kind is %s (%s", k.Kind, plural(k.Rooms, "room"))
	if k.ticking > 0 {
		text += fmt.Sprintf(", %.1f ms per tick", k.Cost.TickMS*s.scale)
	}
	return text + ")"
}

// hotRooms finds rooms that keep up, but cost far more than others of their kind. It is only a hint if their number of
// players may explain that, or if there is nothing to compare with.
func (s *survey) hotRooms(node string, rooms []*Room) []api.Problem {
	p := RoomHot.On(node, "")
	p.Severity = api.Hint
	counts := map[string]int{}
	for _, r := range rooms {
		counts[r.Kind]++
	}
	var parts []string
	for _, r := range rooms {
		cpu, others := r.CPU*s.scale, s.cheap[r.Kind]
		usual := others.cpu / max(1, others.rooms)
		if cpu < hotCPU || cpu < hotFactor*usual || others.rooms == 0 && counts[r.Kind] > 1 {
			continue
		}
		text := fmt.Sprintf("room %s %s", r.Room, s.costOf(RoomHot, r))
		if others.rooms > 0 {
			text += fmt.Sprintf(": %.0f%% of a core, while others of its kind use %.1f%%", cpu, usual)
			// In many games each player interacts with every other.
			if larger := max(1, float64(r.Players)*others.rooms/others.players); cpu >= hotFactor*usual*larger*larger {
				p.Severity = api.Warning
			}
		}
		p.Kinds, p.Rooms, parts = withName(p.Kinds, r.Kind), withName(p.Rooms, r.Room), append(parts, text)
	}
	if p.Detail = firstOf(parts); len(parts) == 0 {
		return nil
	}
	return []api.Problem{p}
}

// withName adds a name to a problem's list, unless it is there or the list is full.
func withName(names []string, name string) []string {
	if len(names) >= api.MaxNamed || slices.Contains(names, name) {
		return names
	}
	return append(slices.Clip(names), name)
}

// firstOf joins the first few parts of a detail.
func firstOf(parts []string) string {
	const most = 2
	if more := len(parts) - most; more > 0 {
		parts = append(parts[:most], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, "; ")
}
